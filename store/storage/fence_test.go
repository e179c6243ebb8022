package storage

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
)

func mustFence(t *testing.T, r *Replica) {
	t.Helper()
	if err := r.Fence(t.Context(), errors.New("rolled back")); err != nil {
		t.Fatal(err)
	}
}

// wantKeptAfterUnfence checks that a replica serves the keys, but only after its fence has ended.
func wantKeptAfterUnfence(t *testing.T, r *Replica, keys ...store.Key) {
	t.Helper()
	if got, err := r.Get(t.Context(), partitionOf(keys[0]), keys[0]); !errors.Is(err, store.ErrReadOnly) {
		t.Errorf("while fenced: got %v, %v; want a refusal", got, err)
	}
	if _, err := r.Backup(t.Context(), "monday", 0); !errors.Is(err, store.ErrReadOnly) {
		t.Errorf("backup while fenced: got %v, want a refusal", err)
	}

	if err := r.Unfence(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, key := range keys {
		got, err := r.Get(t.Context(), partitionOf(key), key)
		if refill, ok := errors.AsType[*RefillError](err); ok {
			got = refill.Set
		}
		if len(got.Versions) != 1 {
			t.Errorf("%s: got %v, %v; want the write", key, got, err)
		}
	}
}

// The fenced data may be the only copy of a write that was acknowledged from memory.
func TestFenceAndBufferedWritesSurviveAPowerLoss(t *testing.T) {
	d := newDisk("a")
	r := openReplica(t, d)
	if _, err := r.Put(t.Context(), partitionOf("k"), "k", "", Write{Value: []byte("v"), Buffered: true}); err != nil {
		t.Fatal(err)
	}
	mustFence(t, r)

	d.fs = d.fs.CrashClone(vfs.CrashCloneCfg{})
	wantKeptAfterUnfence(t, openReplica(t, d), "k")
}

func TestDiscardedDataIsKeptButNotOffered(t *testing.T) {
	d := newDisk("a")
	r := d.open(t)
	mustPut(t, r, "k", "", 1, nil)
	mustFence(t, r)
	if err := r.Discard(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	closeReplica(t, r)

	r = openReplica(t, d)
	_, err := r.Get(t.Context(), partitionOf("k"), "k")
	if refill, ok := errors.AsType[*RefillError](err); !ok || len(refill.Set.Versions) > 0 {
		t.Errorf("got %v, want an empty partition that is being refilled", err)
	}
	if _, err := d.fs.Stat("node/data.discarded"); err != nil || len(r.DamagedDirs()) > 0 {
		t.Errorf("got %v and the damaged directories %q, want only data.discarded", err, r.DamagedDirs())
	}
}

// Release 36a2983 moved fenced data to data.damaged, and took further writes in a new database.
func TestDirectoryThatReleaseHasFencedOpensWhole(t *testing.T) {
	d := newDisk("a")
	r := d.open(t)
	mustPut(t, r, "old", "", 1, nil)
	closeReplica(t, r)
	if err := d.fs.Rename("node/data", "node/data.damaged"); err != nil {
		t.Fatal(err)
	}

	r = d.open(t)
	mustPut(t, r, "new", "", 2, nil)
	r.damage.hasFencedDirs.Store(true)
	if err := r.damage.save(t.Context()); err != nil {
		t.Fatal(err)
	}
	closeReplica(t, r)

	closeReplica(t, d.open(t))
	wantKeptAfterUnfence(t, openReplica(t, d), "old", "new")
}
