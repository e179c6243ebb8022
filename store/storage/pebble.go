package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	iofs "io/fs"
	"log/slog"
	"math"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
	"cartwheel/store/internal/option"
)

// Sizes of one Pebble instance. The defaults are small because a node has two instances, and a
// test has many nodes in one process. A larger cache only makes reads faster.
const (
	MemtableSizeBytesDefault = 16 << 20
	MemtableSizeBytesMin     = 8 << 10
	MemtableSizeBytesMax     = 1 << 30
	CacheSizeBytesDefault    = 16 << 20
	CacheSizeBytesMin        = 1 // smaller than any block, so nothing is cached
	CacheSizeBytesMax        = 1 << 40
	memtablesMax             = 2 // with more, writes wait
	openFilesMax             = 500
	// bits per key in the Bloom filters: 1% of the lookups of a missing key read the table
	bloomBitsPerKey = 10
	// the format of the engine's files; a newer one needs a row in docs/dev/FORMATS.md, because
	// no older release can read it
	engineFormat = pebble.FormatValueSeparation
	// with longer waits, other nodes would consider this one down
	GroupCommitMax = time.Second
)

// PebbleOptions are the options of a Pebble instance.
type PebbleOptions struct {
	FS     vfs.FS       // default the operating system's
	Dir    string       // created if missing; required
	Logger *slog.Logger // default discards
	// MemtableSizeBytes is how many bytes of writes stay in memory before they are written to a
	// table on disk: MemtableSizeBytesMin to MemtableSizeBytesMax; default
	// MemtableSizeBytesDefault.
	MemtableSizeBytes int
	// CacheSizeBytes is how many bytes of table blocks are cached at least. While the memtables
	// are small, the cache also uses their memory. CacheSizeBytesMin to CacheSizeBytesMax; the
	// minimum caches nothing; default CacheSizeBytesDefault.
	CacheSizeBytes int
	// GroupCommit is the shortest time between two syncs of the log. Writes in between share a
	// sync. 0 to GroupCommitMax; default 0.
	GroupCommit time.Duration
	// ShareSyncs lets writers that come at the same time share a sync, without a wait.
	ShareSyncs bool
	// NoTableStats stops the engine from reading its tables in the background, which a simulation
	// cannot repeat exactly. The engine then frees deleted data much later.
	NoTableStats bool
	// Pause sleeps. If it is set, the engine pauses while it writes tables, so that requests are
	// served sooner; default: no pauses.
	Pause func(time.Duration)
	// OnStall is called when the instance starts and stops holding up writes because compactions
	// fall behind. It must not block; default none.
	OnStall func(begins bool)
	// OnHalt is called once, with the first write error, even if it happens in a compaction. No
	// write is accepted afterwards. It must not block; default none.
	OnHalt func(err error)
	// OnDamage is called with the name of a table that the engine cannot read. It must not block;
	// default none.
	OnDamage func(table string)
}

func (o PebbleOptions) withDefaults() PebbleOptions {
	o.FS, o.Logger = cmp.Or(o.FS, vfs.Default), option.Logger(o.Logger)
	if o.OnStall == nil {
		o.OnStall = func(bool) {}
	}
	if o.OnHalt == nil {
		o.OnHalt = func(error) {}
	}
	if o.OnDamage == nil {
		o.OnDamage = func(string) {}
	}

	o.MemtableSizeBytes = cmp.Or(o.MemtableSizeBytes, MemtableSizeBytesDefault)
	o.CacheSizeBytes = cmp.Or(o.CacheSizeBytes, CacheSizeBytesDefault)
	return o
}

func (o PebbleOptions) validate() error {
	checkRange := func(name string, n, least, most int) error {
		if n >= least && n <= most {
			return nil
		}
		return fmt.Errorf("%s of %d bytes, want %d to %d: %w", name, n, least, most, store.ErrInvalid)
	}

	var err error
	if o.GroupCommit < 0 || o.GroupCommit > GroupCommitMax {
		err = fmt.Errorf("syncs %v apart, want 0 to %v: %w", o.GroupCommit, GroupCommitMax, store.ErrInvalid)
	}

	return errors.Join(
		err,
		checkRange("a memtable", o.MemtableSizeBytes, MemtableSizeBytesMin, MemtableSizeBytesMax),
		checkRange("a cache", o.CacheSizeBytes, CacheSizeBytesMin, CacheSizeBytesMax),
	)
}

// totalCacheSize returns the size of a cache that has CacheSizeBytes for blocks: Pebble counts
// its memtables, of which there can be two, as part of the cache.
func (o PebbleOptions) totalCacheSize() int64 {
	if o.CacheSizeBytes == CacheSizeBytesMin {
		return CacheSizeBytesMin // no blocks fit even if there is only one memtable
	}
	return int64(o.CacheSizeBytes) + memtablesMax*int64(o.MemtableSizeBytes)
}

// OpenPebble opens or creates a Pebble instance as a KV. If files are damaged so that it cannot be
// opened, the error wraps store.ErrCorrupt.
func OpenPebble(o PebbleOptions) (KV, error) {
	kv, err := openPebble(o)
	if err != nil {
		return nil, err
	}
	if o.ShareSyncs {
		return withGroupCommit(kv, nil), nil
	}
	return kv, nil
}

func openPebble(o PebbleOptions) (*pebbleKV, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, fmt.Errorf("open %s: %w", o.Dir, err)
	}

	k := &pebbleKV{
		log:  &pebbleLogger{log: o.Logger.With("component", "pebble", "dir", o.Dir)},
		disk: newHaltOnErrorFS(o.FS, o.Dir, o.OnHalt), onStall: o.OnStall,
	}
	if err := k.lockDir(o.FS, o.Dir); err != nil {
		return nil, fmt.Errorf("open %s: %w", o.Dir, err)
	}
	cache := pebble.NewCache(o.totalCacheSize())
	defer cache.Unref() // the instance holds its own reference

	k.disk.waiting.Add(1) // Open may wait for compactions
	var tables []func() pebble.BlockPropertyCollector
	if o.Pause != nil {
		k.pacer.pause, k.pacer.memtableSize = o.Pause, uint64(o.MemtableSizeBytes)
		tables = append(tables, k.pacer.newCollector)
	}

	k.opts = &pebble.Options{
		Lock:                        k.lock,
		FS:                          k.disk,
		Cache:                       cache,
		MemTableSize:                uint64(o.MemtableSizeBytes),
		MemTableStopWritesThreshold: memtablesMax,
		L0StopWritesThreshold:       math.MaxInt32, // see stallIfCompactionsLag
		MaxOpenFiles:                openFilesMax,
		FormatMajorVersion:          engineFormat,
		Logger:                      k.log,
		EventListener: &pebble.EventListener{
			WriteStallBegin: func(pebble.WriteStallBeginInfo) { k.reportStall(true) },
			WriteStallEnd:   func() { k.reportStall(false) },
			FlushEnd: func(i pebble.FlushInfo) {
				k.flushes.Add(1)
				k.jobErrors.flush.Store(&i.Err)
			},
			CompactionEnd:   func(i pebble.CompactionInfo) { k.jobErrors.compaction.Store(&i.Err) },
			BackgroundError: k.onBackgroundError,
			// without this handler, the engine treats a damaged table as a fatal error
			DataCorruption: func(i pebble.DataCorruptionInfo) {
				k.damaged.Store(true)
				o.OnDamage(path.Base(i.Path))
			},
		},
		// Levels 1 to 5 get the filter of level 0. The last level has none: most keys that a read
		// looks for there exist.
		Levels: [7]pebble.LevelOptions{0: {FilterPolicy: bloom.FilterPolicy(
			bloomBitsPerKey)}, 6: {FilterPolicy: pebble.NoFilterPolicy}},
		WALMinSyncInterval:      func() time.Duration { return o.GroupCommit },
		BlockPropertyCollectors: tables,
		DisableTableStats:       o.NoTableStats,
	}

	k.opts.Experimental.CompactionScheduler = newCompactionScheduler(&k.damaged)
	db, err := pebble.Open(o.Dir, k.opts)
	k.disk.waiting.Add(-1)
	if err != nil {
		close(k.disk.closing) // a compaction may be waiting
	}

	// haltOnErrorFS hides write errors from the engine
	if haltErr := k.disk.haltError(); haltErr != nil {
		if err == nil {
			close(k.disk.closing)
			k.pacer.urgent.Add(1)
			_ = db.Close() // nothing was acknowledged yet
		}
		return nil, fmt.Errorf("open %s: %w", o.Dir, errors.Join(haltErr, k.unlockDir()))
	}
	if err != nil {
		if !isSystemError(err) {
			err = fmt.Errorf("%w: %w", store.ErrCorrupt, err)
		}
		return nil, fmt.Errorf("open %s: %w", o.Dir, errors.Join(err, k.unlockDir()))
	}

	k.db = db
	k.pacer.db.Store(db)
	return k, nil
}

// lockDir locks the directory, and refuses one that a newer release has written. If the directory
// does not exist, the engine creates and locks it.
func (k *pebbleKV) lockDir(fs vfs.FS, dir string) error {
	if _, err := fs.Stat(dir); errors.Is(err, iofs.ErrNotExist) {
		return nil
	}

	var err error
	if k.lock, err = pebble.LockDirectory(dir, fs); err != nil {
		return fmt.Errorf("another process uses it: %w", err)
	}

	found, err := pebble.Peek(dir, fs)
	if err == nil && found.FormatMajorVersion > engineFormat {
		err = fmt.Errorf("a newer release has written it, in format %d, and this one reads up to %d: %w",
			found.FormatMajorVersion, engineFormat, store.ErrInvalid)
	}
	if err == nil && !found.Exists {
		err = checkNoDatabaseFiles(fs, dir)
	}
	if err != nil {
		return errors.Join(err, k.unlockDir())
	}
	return nil
}

// checkNoDatabaseFiles fails with store.ErrCorrupt if a directory without a current manifest has
// tables or logs. The engine would create a new database there, and delete them as obsolete.
func checkNoDatabaseFiles(fs vfs.FS, dir string) error {
	names, err := fs.List(dir)
	if slices.ContainsFunc(names, func(name string) bool {
		return strings.HasSuffix(name, tableSuffix) || logNumber(name) != 0
	}) {
		return fmt.Errorf("the marker of the current manifest is missing: %w", store.ErrCorrupt)
	}
	return err
}

func (k *pebbleKV) unlockDir() error {
	if k.lock == nil {
		return nil
	}
	return k.lock.Close()
}

// isSystemError reports whether an error comes from the operating system, other than for a missing
// file. Any other error of the engine means that its files are damaged.
func isSystemError(err error) bool {
	code, ok := errors.AsType[syscall.Errno](err)
	return ok && code != syscall.ENOENT
}

type pebbleKV struct {
	jobErrors jobErrors
	lock      *pebble.Lock // nil: the engine has its own
	db        *pebble.DB
	opts      *pebble.Options
	log       *pebbleLogger
	disk      *haltOnErrorFS

	damaged atomic.Bool // set once a damaged table was found
	pacer   tableWritePacer

	onStall func(begins bool)
	// flushes so far, and how many there were when level 0 was last found to have room
	flushes, flushesAtLastL0Room atomic.Uint64
}

// fatalError returns the error after which no write is accepted: a write error of the disk, or an
// error that the engine calls fatal.
func (k *pebbleKV) fatalError() error { return cmp.Or(k.disk.haltError(), k.log.fatalError()) }

func (k *pebbleKV) Get(key []byte) ([]byte, bool, error) {
	value, closer, err := k.db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("get %x: %w", key, wrapCorruption(err))
	}
	out := append([]byte(nil), value...)
	if err := closer.Close(); err != nil {
		return nil, false, fmt.Errorf("get %x: %w", key, err)
	}
	return out, true, nil
}

// wrapCorruption adds store.ErrCorrupt to an error of the engine that reports damaged files.
func wrapCorruption(err error) error {
	if pebble.IsCorruptionError(err) {
		return fmt.Errorf("%w: %w", store.ErrCorrupt, err)
	}
	return err
}

func (k *pebbleKV) Apply(b *Batch, sync bool) error {
	k.disk.waiting.Add(1) // must come before the check for the error, see haltOnErrorFS.Create
	defer k.disk.waiting.Add(-1)

	k.stallIfCompactionsLag()
	if err := k.fatalError(); err != nil {
		return fmt.Errorf("apply: %w", err)
	}

	batch := k.db.NewBatch()
	var err error
	b.Changes(func(key, value []byte, deleted bool) {
		if deleted {
			err = errors.Join(err, batch.Delete(key, nil))
		} else {
			err = errors.Join(err, batch.Set(key, value, nil))
		}
	})
	if err != nil {
		return fmt.Errorf("apply: %w", errors.Join(err, batch.Close()))
	}

	opts := pebble.NoSync
	if sync {
		opts = pebble.Sync
	}

	// Commit returns nil even if the log could not be written.
	if err := errors.Join(batch.Commit(opts), k.fatalError()); err != nil {
		// the engine may still use the batch, so leave it to the garbage collector
		return fmt.Errorf("apply: %w", err)
	}
	if err := batch.Close(); err != nil {
		return fmt.Errorf("apply: %w", err)
	}
	return nil
}

func (k *pebbleKV) Flush() error {
	k.disk.waiting.Add(1) // as in Apply
	defer k.disk.waiting.Add(-1)
	err := k.fatalError()
	if err == nil {
		_, err = k.db.AsyncFlush()
	}
	if err != nil {
		return fmt.Errorf("flush: %w", err)
	}
	return nil
}

func (k *pebbleKV) Scan(lo, hi []byte, fn func(key, value []byte) bool) (err error) {
	it, err := k.db.NewIter(&pebble.IterOptions{LowerBound: lo, UpperBound: hi})
	if err != nil {
		return fmt.Errorf("scan: %w", wrapCorruption(err))
	}
	defer func() {
		// Close returns the iterator's error again
		if cerr := it.Close(); cerr != nil && err == nil {
			err = fmt.Errorf("scan: %w", wrapCorruption(cerr))
		}
	}()

	for ok := it.First(); ok; ok = it.Next() {
		value, verr := it.ValueAndErr()
		if verr != nil {
			return fmt.Errorf("scan: %w", wrapCorruption(verr))
		}
		if !fn(it.Key(), value) {
			return nil
		}
	}
	return wrapCorruption(it.Error())
}

// Close ignores write errors that happen only now. All synced writes are on disk, and nothing else
// was guaranteed.
func (k *pebbleKV) Close() error {
	close(k.disk.closing)
	k.pacer.urgent.Add(1) // Close waits for tables that are being written
	return errors.Join(k.db.Close(), k.unlockDir())
}

// A pebbleLogger forwards log messages and remembers the first fatal error. Pebble calls Fatalf
// when it cannot continue, and expects the process to exit. Here the instance only stops accepting
// writes. Disk errors do not get this far, see haltOnErrorFS.
type pebbleLogger struct {
	log        *slog.Logger
	firstFatal atomic.Pointer[error]
}

func (l *pebbleLogger) fatalError() error {
	if err := l.firstFatal.Load(); err != nil {
		return *err
	}
	return nil
}

// Infof logs messages about flushes and compactions at debug level.
func (l *pebbleLogger) Infof(format string, args ...any) {
	if l.log.Enabled(context.Background(), slog.LevelDebug) {
		l.log.Debug("engine noted", "text", fmt.Sprintf(format, args...))
	}
}

// Errorf logs errors after which the engine tries again.
func (l *pebbleLogger) Errorf(format string, args ...any) {
	l.log.Warn("engine reported an error", "err", fmt.Sprintf(format, args...))
}

// Fatalf logs and remembers errors after which the engine cannot continue.
func (l *pebbleLogger) Fatalf(format string, args ...any) {
	err := fmt.Errorf(format, args...)
	l.firstFatal.CompareAndSwap(nil, &err)
	l.log.Error("engine failed", "err", err)
}
