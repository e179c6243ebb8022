package storage

import (
	"errors"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/version"
)

// The engine has a write in its memtable before it finds that the log cannot be written. Reads must
// show what a restart will show.
func TestReadsDoNotSeeFailedWrites(t *testing.T) {
	other := openReplica(t, newDisk("b"))
	incoming := mustPut(t, other, "cart", "", 9, nil)
	p := partitionOf("cart")

	put := func(hintFor store.NodeID) func(*Replica) error {
		return func(r *Replica) error {
			_, err := r.Put(t.Context(), p, "cart", hintFor, Write{Value: []byte("eggs")})
			return err
		}
	}
	merge := func(hintFor store.NodeID) func(*Replica) error {
		return func(r *Replica) error {
			_, err := r.Merge(t.Context(), p, "cart", hintFor, incoming)
			return err
		}
	}

	for name, write := range map[string]func(*Replica) error{
		"put": put(""), "put of a hint": put("c"), "put of a new hint": put("d"),
		"merge": merge(""), "merge of a hint": merge("c"),
		"batch": func(r *Replica) error {
			_, err := r.MergeAll(t.Context(), p, []State{{Key: "cart", Set: incoming}, {Key: "cash", Set: incoming}})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDisk("a")
			r, fill := openOnFillableDisk(t, d)
			listed := map[store.Key]version.Vector{"cart": mustPut(t, r, "cart", "", 1, nil).Vector}
			mustPut(t, r, "cart", "c", 2, nil)
			saved := mustGet(t, r, "cart")
			check := func(when string, r *Replica) {
				for key, want := range map[store.Key]version.Set{"cart": saved, "cash": {}} {
					if got := mustGet(t, r, key); !got.Equal(want) {
						t.Errorf("%s %s: got %v, want %v", key, when, got, want)
					}
				}

				page, err := r.Keys(t.Context(), KeyRange{Partitions: []ring.Partition{p}, Limit: 10})
				for _, s := range page.States {
					if !s.Set.Vector.Equal(listed[s.Key]) {
						t.Errorf("%s is listed %s with %v, want %v", s.Key, when, s.Set.Vector, listed[s.Key])
					}
				}
				if err != nil || len(page.States) == 0 {
					t.Errorf("listing %s: %v, %v; want cart", when, page, err)
				}
			}

			fill()
			if err := write(r); !errors.Is(err, syscall.ENOSPC) {
				t.Fatalf("got %v, want ENOSPC", err)
			}
			check("after the failed write", r)

			d.fs = d.fs.CrashClone(vfs.CrashCloneCfg{})
			check("after a restart", openReplica(t, d))
		})
	}
}

// openOnFillableDisk starts a node whose files cannot be changed once fill is called.
func openOnFillableDisk(t *testing.T, d *disk) (r *Replica, fill func()) {
	t.Helper()
	var full atomic.Bool
	r, err := Open(Options{
		Dir: "node", Self: d.name, Rand: seededRand(0), Clock: stoppedClock{},
		FS: errorfs.Wrap(d.fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if full.Load() && op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
				return syscall.ENOSPC
			}
			return nil
		})),
	})
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() {
		if err := r.Close(); err != nil && !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("close: %v, want nil or ENOSPC", err)
		}
	})
	return r, func() { full.Store(true) }
}
