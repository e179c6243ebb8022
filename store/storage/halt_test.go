package storage

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"cartwheel/internal/testmark"
	"cartwheel/store"
)

// An errorInjector selects the file operations that fail. They are counted from the node's start.
type errorInjector struct {
	err  error
	from int64
	once bool // fail only that operation, and not all later ones
	met  atomic.Int64
	hit  atomic.Bool // an operation has failed, other than a harmless removal
}

func (e *errorInjector) inject(op errorfs.Op) error {
	if op.Kind.ReadOrWrite() == errorfs.OpIsRead || op.Kind == errorfs.OpLock {
		return nil
	}
	if op.Kind == errorfs.OpRemove && errors.Is(e.err, syscall.ENOSPC) {
		return nil // removals succeed, as on a full disk
	}
	if n := e.met.Add(1) - 1; n == e.from || n > e.from && !e.once {
		if op.Kind != errorfs.OpRemove {
			e.hit.Store(true)
		}
		return e.err
	}
	return nil
}

// The first disk error may hit a write, a flush, a compaction or the start, and may be transient
// or permanent. In every case the node keeps running, refuses writes, serves reads, can be closed,
// and has all acknowledged writes after a restart.
func TestAnyWriteErrorKeepsReadsAndAcknowledgedWrites(t *testing.T) {
	testmark.Slow(t)
	for _, kind := range []struct {
		name string
		err  error
		once bool
	}{
		{"full", syscall.ENOSPC, false},
		{"read-only", syscall.EROFS, false},
		{"one error", syscall.EIO, true},
	} {
		t.Run(kind.name, func(t *testing.T) {
			var begun, failed int

			// small steps at first, to cover the opening of the engine
			for from := int64(0); ; from += 1 + from/8 {
				e := &errorInjector{err: kind.err, from: from, once: kind.once}
				synctest.Test(t, func(t *testing.T) {
					switch runWithFailure(t, e) {
					case nil:
						failed++
					case errNotBegun:
						begun++
					}
				})
				if t.Failed() {
					t.Fatalf("with a failure of change %d", from)
				}
				if e.met.Load() <= from {
					break
				}
			}

			t.Logf("%d starts failed, %d runs hit the error later", begun, failed)
			if begun < 8 || failed < 10 {
				t.Error("too few to mean anything")
			}
		})
	}
}

var errNotBegun = errors.New("storage did not open")

// runWithFailure runs a node on a failing disk, between two runs on a healthy disk.
func runWithFailure(t *testing.T, e *errorInjector) error {
	d := newDisk("a")
	before := d.open(t)

	// the next start has smaller memtables, so it flushes and compacts these records
	acked := fill(t, before, "old", 40)
	d.crash(t, before)
	r, err := Open(Options{
		FS: errorfs.Wrap(d.fs, errorfs.InjectorFunc(e.inject)), Dir: "node", Rand: seededRand(2),
		Clock:             stoppedClock{},
		MemtableSizeBytes: MemtableSizeBytesMin, CacheSizeBytes: CacheSizeBytesMin,
	})
	if err != nil {
		if !errors.Is(err, e.err) {
			t.Errorf("opening says %v, want %v", err, e.err)
		}
		checkRestart(t, d, acked)
		return errNotBegun
	}

	acked = append(acked, fill(t, r, "new", 60)...)
	synctest.Wait()
	if err := r.Healthy(); e.hit.Load() && (!errors.Is(err, ErrStopped) || !errors.Is(err, e.err)) {
		t.Errorf("healthy: %v, want ErrStopped with the cause %v", err, e.err)
	}

	checkHasKeys(t, r, acked)
	ended := make(chan error, 1)
	go func() { ended <- r.Close() }()
	select {
	case err := <-ended:
		if err != nil && !errors.Is(err, e.err) { // Close may be the first to hit the error
			t.Errorf("close: %v, want nil or %v", err, e.err)
		}
	case <-time.After(time.Minute):
		t.Fatal("not closed after a minute")
	}

	checkRestart(t, d, acked)
	return nil
}

// fill puts n records and hints of a kilobyte and returns the keys of those that were acknowledged.
func fill(t *testing.T, r *Replica, name string, n int) (acked []store.Key) {
	for n := range n {
		key, hintFor := store.Key(fmt.Sprint(name, n)), []store.NodeID{"", "", "b"}[n%3]
		_, err := r.Put(t.Context(), partitionOf(key), key, hintFor, Write{
			Value:   make([]byte, 1<<10),
			WriteID: writeID(n),
		})
		if err == nil {
			acked = append(acked, key)
		} else if r.Healthy() == nil {
			t.Errorf("goes on after %v, want it unhealthy", err)
		}
	}
	return acked
}

func checkHasKeys(t *testing.T, r *Replica, acked []store.Key) {
	t.Helper()
	for _, key := range acked {
		if s, err := r.Get(t.Context(), partitionOf(key), key); err != nil || len(s.Versions) != 1 {
			t.Fatalf("%q is %v, %v; want one version", key, s, err)
		}
	}
}

// checkRestart restarts the node on a healthy disk, with and without a power loss, and checks the
// acknowledged keys.
func checkRestart(t *testing.T, d *disk, acked []store.Key) {
	t.Helper()
	for _, fs := range []*vfs.MemFS{d.fs.CrashClone(vfs.CrashCloneCfg{}), d.fs} {
		r := (&disk{name: "a", fs: fs, life: 3}).open(t)
		checkHasKeys(t, r, acked)
		if check, err := r.CheckTrees(t.Context()); err != nil || check.Drift() > 0 || check.Damaged > 0 {
			t.Errorf("next life: %+v, %v; want no drift or damage", check, err)
		}
		mustPut(t, r, "more", "", 100, nil)
		closeReplica(t, r)
	}
}

// After a write error, compactions would fill the memory. So they wait until the engine is closed,
// unless a write is waiting for one.
func TestCompactionsWaitOnceADiskHasHalted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		full := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc((&errorInjector{err: syscall.ENOSPC}).inject))
		h := newHaltOnErrorFS(full, "node/data", func(error) {})
		if _, err := h.Create("node/data/000001.log", "log"); err != nil || !errors.Is(h.haltError(), syscall.ENOSPC) {
			t.Fatalf("halted by %v, and says %v", h.haltError(), err)
		}

		h.waiting.Add(1)
		if f, err := h.Create("node/data/000002.sst", compactionCategory); err != nil {
			t.Errorf("with a write under way: %v, %v", f, err)
		}

		h.waiting.Add(-1)
		ended := make(chan error, 1)
		go func() {
			_, err := h.Create("node/data/000003.sst", compactionCategory)
			ended <- err
		}()
		synctest.Wait()
		select {
		case err := <-ended:
			t.Errorf("did not wait: %v", err)
		default:
		}

		close(h.closing)
		if err := <-ended; !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("once it was closed: %v; want ENOSPC", err)
		}
	})
}

// A categoryRecordingFS records the write category of each file that is created.
type categoryRecordingFS struct {
	vfs.FS
	of func(name string, category vfs.DiskWriteCategory)
}

func (c categoryRecordingFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	c.of(name, category)
	return c.FS.Create(name, category)
}

// haltOnErrorFS relies on Pebble's file suffix for tables and its write category for compactions.
func TestPebbleUsesExpectedFileNamesAndCategories(t *testing.T) {
	var made, other atomic.Int64
	kv, err := openPebble(PebbleOptions{
		Dir: "db", MemtableSizeBytes: MemtableSizeBytesMin,
		FS: categoryRecordingFS{vfs.NewMem(), func(name string, category vfs.DiskWriteCategory) {
			switch {
			case category == compactionCategory && strings.HasSuffix(name, tableSuffix):
				made.Add(1)
			case category == compactionCategory:
				other.Add(1)
			}
		}},
	})
	if err != nil {
		t.Fatal(err)
	}

	var b Batch
	b.Set([]byte("a"), nil)
	b.Set([]byte("b"), nil)
	for range 2 { // two tables of the same keys
		if err := errors.Join(kv.Apply(&b, true), kv.db.Flush()); err != nil {
			t.Fatal(err)
		}
	}

	if err := errors.Join(kv.db.Compact(t.Context(), []byte("a"), []byte("c"), false), kv.Close()); err != nil {
		t.Fatal(err)
	}
	if made.Load() == 0 || other.Load() > 0 {
		t.Errorf("%d tables of compactions, and %d other files", made.Load(), other.Load())
	}
}

// A backup that runs out of space does not stop the node's writes.
func TestBackupWithoutRoomDoesNotStopWrites(t *testing.T) {
	for name, fails := range map[string]func(errorfs.OpKind) bool{
		"no room": func(k errorfs.OpKind) bool {
			return k.ReadOrWrite() == errorfs.OpIsWrite && k != errorfs.OpRemoveAll
		},
		// Pebble panics on this error
		"no syncs": func(k errorfs.OpKind) bool { return k == errorfs.OpFileSync },
	} {
		t.Run(name, func(t *testing.T) {
			d := newDisk("a")
			var full atomic.Bool
			r, err := Open(Options{
				Dir: "node", Rand: seededRand(1), Clock: stoppedClock{},
				FS: errorfs.Wrap(d.fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
					if full.Load() && strings.Contains(op.Path, backupsDir) && fails(op.Kind) {
						return syscall.ENOSPC
					}
					return nil
				})),
			})
			if err != nil {
				t.Fatal(err)
			}
			defer closeReplica(t, r)

			mustPut(t, r, "k", "", 1, nil)
			full.Store(true)
			if _, err := r.Backup(t.Context(), "monday", 0); !errors.Is(err, syscall.ENOSPC) {
				t.Errorf("backup: %v, want ENOSPC", err)
			}
			mustPut(t, r, "k", "", 2, nil)
		})
	}
}

// Running out of file descriptors is not a disk failure.
func TestTooManyOpenFilesDoNotHaltADisk(t *testing.T) {
	var failing atomic.Bool
	h := newHaltOnErrorFS(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(errorfs.Op) error {
		if failing.Load() {
			return syscall.EMFILE
		}
		return nil
	})), "node/data", func(error) {})
	if err := h.MkdirAll("node/data", 0o755); err != nil {
		t.Fatal(err)
	}

	failing.Store(true)
	if _, err := h.Create("node/data/000002.sst", compactionCategory); !errors.Is(err, syscall.EMFILE) ||
		h.haltError() != nil {
		t.Errorf("got %v, halted by %v; want EMFILE and no halt", err, h.haltError())
	}

	failing.Store(false)
	if f, err := h.Create("node/data/000002.sst", compactionCategory); err != nil {
		t.Errorf("again: %v", err)
	} else if err := f.Close(); err != nil {
		t.Error(err)
	}
}
