package storage

import (
	"context"
	"errors"
	"slices"
	"testing"

	"cartwheel/store"
	"cartwheel/store/version"
)

// Reads of a corrupted record fail, also after a restart, until all other owners have sent their
// copies. They never return "not found". Writes in the meantime are kept.
func TestDamagedRecordIsRestoredByAllOtherOwners(t *testing.T) {
	ctx, key := context.Background(), store.Key("a")
	p, owners := partitionOf(key), []store.NodeID{"b", "c"}
	d := newDisk("a")
	r := d.open(t)
	shared := mustPut(t, r, key, "", 1, nil) // c holds it, b does not
	sum := r.TreeRoots(anyPartition)
	corruptValue(t, r.data, dataKey(p, key))

	unreadable := func(when string) {
		t.Helper()
		for name, read := range map[string]func() error{
			"get":    func() error { _, err := r.Get(ctx, p, key); return err },
			"record": func() error { _, err := r.Record(ctx, p, key); return err },
		} {
			if err := read(); !errors.Is(err, store.ErrCorrupt) {
				t.Errorf("%s: %s gave %v, want ErrCorrupt", when, name, err)
			}
		}
		if r.Stats().SetAside != 1 {
			t.Errorf("%s: %d records are set aside", when, r.Stats().SetAside)
		}
		if slices.Equal(r.TreeRoots(anyPartition), sum) {
			t.Errorf("%s: the hash tree shows nothing of it", when)
		}
	}
	unreadable("after the damage")
	after := mustPut(t, r, key, "", 2, nil) // clients can still write
	if after.HasWrite(writeID(1)) || !after.HasWrite(writeID(2)) {
		t.Errorf("a put showed %v, want write 2 without write 1", after)
	}
	unreadable("after a put")
	if check := mustCheck(t, r); check.Damaged != 1 || check.Drift() > 0 {
		t.Errorf("a check found %+v, want 1 damaged record and no drift", check)
	}
	restore := func(from store.NodeID, theirs version.Set) version.Set {
		t.Helper()
		mustMerge(t, r, key, "", theirs)
		got, err := r.Restore(ctx, p, key, from, owners)
		if err != nil {
			t.Fatal(err)
		}
		return got
	}
	restore("b", version.Set{}) // it has never heard of the key
	unreadable("after one of two owners")
	d.crash(t, r)
	r = openReplica(t, d)
	unreadable("after a loss of power")
	if got := restore("c", shared); !got.HasWrite(writeID(1)) || !got.HasWrite(writeID(2)) {
		t.Errorf("restored %v, want writes 1 and 2", got)
	}
	if got := mustGet(t, r, key); !got.HasWrite(writeID(1)) || !got.HasWrite(writeID(2)) {
		t.Errorf("read %v, want writes 1 and 2", got)
	}
	if s := r.Stats(); s.SetAside != 0 || s.Restored != 1 {
		t.Errorf("counted %+v, want 1 restored and none in quarantine", s)
	}
	if kept, _, err := r.data.Get(releasedQuarantineKey(p, key)); err != nil || len(kept) == 0 {
		t.Errorf("the damaged bytes were not kept: %v", err)
	}
	if check := mustCheck(t, r); check.Damaged+check.Drift() > 0 {
		t.Errorf("a check found %+v, want no drift or damage", check)
	}
}

// The next event of a restored record starts a new actor, even in the same incarnation, because
// the node no longer knows which events it has issued for the key.
func TestRestoredRecordStartsNewActor(t *testing.T) {
	ctx, key := context.Background(), store.Key("a")
	r := openReplica(t, newDisk("a"))
	first := mustPut(t, r, key, "", 1, nil)
	corruptValue(t, r.data, dataKey(partitionOf(key), key))
	mustMerge(t, r, key, "", first)
	if _, err := r.Restore(ctx, partitionOf(key), key, "b", []store.NodeID{"b"}); err != nil {
		t.Fatal(err)
	}
	second := mustPut(t, r, key, "", 2, nil)
	if len(second.Vector) != 2 || !second.HasWrite(writeID(1)) || !second.HasWrite(writeID(2)) {
		t.Errorf("got %v, want two actors and two versions", second)
	}
}

// If no other owner has the key, the damaged copy was the only one. Answering "not found" would
// make its loss permanent and silent.
func TestOnlyCopyStaysInQuarantine(t *testing.T) {
	ctx, key := context.Background(), store.Key("a")
	r := openReplica(t, newDisk("a"))
	mustPut(t, r, key, "", 1, nil)
	corruptValue(t, r.data, dataKey(partitionOf(key), key))
	for _, from := range []store.NodeID{"b", "c"} {
		mustMerge(t, r, key, "", version.Set{})
		if _, err := r.Restore(ctx, partitionOf(key), key, from, []store.NodeID{"b", "c"}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := r.Get(ctx, partitionOf(key), key); !errors.Is(err, store.ErrCorrupt) {
		t.Errorf("got %v, want ErrCorrupt", err)
	}
}

// An unreadableKeyKV fails the reads of one key, whether or not the key exists.
type unreadableKeyKV struct {
	KV
	at []byte
}

func (v *unreadableKeyKV) Get(at []byte) ([]byte, bool, error) {
	if slices.Equal(at, v.at) {
		return nil, false, store.ErrCorrupt
	}
	return v.KV.Get(at)
}

func TestKeyThatNobodyWroteLeavesTheQuarantine(t *testing.T) {
	ctx, key := context.Background(), store.Key("a")
	r := openReplica(t, newDisk("a"))
	file := &unreadableKeyKV{r.data, dataKey(partitionOf(key), key)}
	r.data = file

	for _, from := range []store.NodeID{"b", "c"} {
		if _, err := r.Get(ctx, partitionOf(key), key); !errors.Is(err, store.ErrCorrupt) {
			t.Fatalf("before %s has answered: %v; want ErrCorrupt", from, err)
		}
		file.at = nil
		if _, err := r.Restore(ctx, partitionOf(key), key, from, []store.NodeID{"b", "c"}); err != nil {
			t.Fatal(err)
		}
	}

	if got, err := r.Get(ctx, partitionOf(key), key); err != nil || !got.IsZero() {
		t.Errorf("got %v, %v; want an empty set", got, err)
	}
}

func FuzzNotes(f *testing.F) {
	f.Add(quarantineNote{mergedOwners: []store.NodeID{"n1", "n2"}, damagedBytes: []byte("bad")}.encode())
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		n := decodeQuarantineNote(b)
		again := decodeQuarantineNote(n.encode())
		if !slices.Equal(n.mergedOwners, again.mergedOwners) || !slices.Equal(n.damagedBytes, again.damagedBytes) {
			t.Errorf("%x: got %+v after a round trip, want %+v", b, again, n)
		}
	})
}

// A former owner ends the quarantine of its damaged records, so that it can hand over and drop the
// partition. Writes since the damage are handed over too.
func TestDamagedRecordsOfAFormerOwnerAreReleased(t *testing.T) {
	ctx := context.Background()
	d := newDisk("a")
	r := d.open(t)

	// keys of one partition
	lost, since, whole := store.Key("aaaa"), store.Key("bbbb"), store.Key("cccc")
	p := partitionOf(lost)
	for i, key := range []store.Key{lost, since, whole} {
		mustPut(t, r, key, "", 1+i, nil)
	}

	corruptValue(t, r.data, dataKey(p, lost))
	corruptValue(t, r.data, dataKey(p, since))
	for _, key := range []store.Key{lost, since} {
		if _, err := r.Get(ctx, p, key); !errors.Is(err, store.ErrCorrupt) {
			t.Fatalf("Get(%s) = %v, want ErrCorrupt", key, err)
		}
	}

	mustPut(t, r, since, "", 9, nil)
	if n, err := r.Release(ctx, p+1); n != 0 || err != nil {
		t.Errorf("released %d of another partition, %v; want none", n, err)
	}
	if n, err := r.Release(ctx, p); n != 2 || err != nil || r.Stats().SetAside != 0 {
		t.Errorf("released %d, %v; %d are still set aside", n, err, r.Stats().SetAside)
	}

	closeReplica(t, r)
	r = openReplica(t, d)
	for key, id := range map[store.Key]int{lost: 0, since: 9, whole: 3} {
		set, err := r.Record(ctx, p, key)
		if err != nil || set.IsZero() != (id == 0) || id != 0 && !set.HasWrite(writeID(id)) {
			t.Errorf("%s: got %v, %v, want write %d", key, set, err, id)
		}
	}

	if check := mustCheck(t, r); check.Damaged != 0 || check.Drift() != 0 || r.Stats().SetAside != 0 {
		t.Errorf("a check found %+v, %d set aside", check, r.Stats().SetAside)
	}
}
