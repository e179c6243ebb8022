package storage

import (
	"fmt"
	"testing"

	"cartwheel/store"
	"cartwheel/store/version"
)

// retiredOf returns the prunable entries of the records in the key's partition whose vectors are
// longer than the argument most.
func retiredOf(t *testing.T, r *Replica, key store.Key, most int) (all []Retired) {
	t.Helper()
	var after store.Key
	for {
		found, next, err := r.Retired(t.Context(), partitionOf(key), most, after, 2)
		if err != nil || len(found) > 2 {
			t.Fatalf("%d found, %v; want at most 2", len(found), err)
		}
		if all = append(all, found...); next == "" {
			return all
		}
		after = next
	}
}

// withRetiredActors overwrites a key in four incarnations of a node, so that its vector has four
// actors. It returns the running node, and the result of each put.
func withRetiredActors(t *testing.T, key store.Key) (r *Replica, seen []version.Set) {
	t.Helper()
	d := newDisk("a")
	var last version.Set
	for n := range 4 {
		r = d.open(t)
		last = mustPut(t, r, key, "", n, last.Vector)
		if seen = append(seen, last); n < 3 {
			d.crash(t, r)
		}
	}
	t.Cleanup(func() { closeReplica(t, r) })
	return r, seen
}

func TestPruneWritesFullBatchesAtOnce(t *testing.T) {
	r, seen := withRetiredActors(t, "k")
	r.opts.BatchBytes = 1
	count, err := r.Prune(t.Context(), partitionOf("k"), retiredOf(t, r, "k", 1))
	if got := mustGet(t, r, "k"); count != 3 || err != nil || len(got.Vector) != 1 || !got.HasWrite(writeID(3)) {
		t.Errorf("pruned %d, %v, and left %v of %v; want 3, and the last write", count, err, got, seen[3])
	}
}

// All actors except the current one are retired. Only records with long enough vectors are listed.
func TestRetiredActorsAreListed(t *testing.T) {
	r, seen := withRetiredActors(t, "k")
	want := seen[2].Vector
	if got := retiredOf(t, r, "k", 3); len(got) != 1 || got[0].Key != "k" || !got[0].Entries.Equal(want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := retiredOf(t, r, "k", 4); len(got) != 0 {
		t.Errorf("a vector of four entries has more than four: %v", got)
	}

	for i := range 5 { // several pages
		key := store.Key(fmt.Sprint(i))
		for n := range 3 {
			s := version.Set{}.Put(seen[0].Vector, version.Version{Dot: version.Dot{Actor: version.Actor{
				Node:  1,
				Epoch: uint64(n + 1),
			}, Counter: uint64(n + 1)}, Value: []byte("v")})
			mustMerge(t, r, key, "", s)
		}
	}

	if got := retiredOf(t, r, "k", 3); len(got) != 6 {
		t.Errorf("%d records are listed, want 6", len(got))
	}

	// Actors that have a sibling are not retired, and neither is the node's current actor.
	last := mustPut(t, r, "k", "", 9, nil)
	if got := retiredOf(t, r, "k", 3); len(got) != 6 || !got[5].Entries.Equal(want) {
		t.Errorf("got %v of %v, want %v", got, last, want)
	}
}

// Another owner confirms and prunes only the entries that match its record exactly.
func TestRetiredActorsAreConfirmedAndPruned(t *testing.T) {
	r, seen := withRetiredActors(t, "k")
	p, last := partitionOf("k"), seen[3]
	d := newDisk("b")
	other := d.open(t)
	defer func() { closeReplica(t, other) }()

	asked := retiredOf(t, r, "k", 3)
	if agreed, err := other.ConfirmRetired(t.Context(), p, asked); err != nil || len(agreed) != 0 {
		t.Errorf("an owner without the record agrees to %v, %v", agreed, err)
	}

	mustMerge(t, other, "k", "", seen[1])
	if agreed, err := other.ConfirmRetired(t.Context(), p, asked); err != nil || len(agreed) != 1 ||
		!agreed[0].Entries.Equal(seen[0].Vector) {
		t.Errorf("an owner that is behind agrees to %v, %v, want %v", agreed, err, seen[0].Vector)
	}

	mustMerge(t, other, "k", "", last)
	mine := mustPut(t, other, "k", "", 20, last.Vector)
	with := []Retired{{"k", mine.Vector}}
	agreed, err := other.ConfirmRetired(t.Context(), p, with)
	if err != nil || len(agreed) != 1 || !agreed[0].Entries.Equal(last.Vector) {
		t.Errorf("an owner whose own actor may go on agrees to %v, %v, want %v", agreed, err, last.Vector)
	}
	if n, err := other.Prune(t.Context(), p, asked); n != 3 || err != nil {
		t.Errorf("%d entries pruned, %v; want 3", n, err)
	}
	if n, err := other.Prune(t.Context(), p, asked); n != 0 || err != nil {
		t.Errorf("%d entries pruned again, %v; want 0", n, err)
	}

	d.crash(t, other)
	other = d.open(t)
	if got := mustGet(t, other, "k"); len(got.Vector) != 2 || len(got.Versions) != 1 {
		t.Errorf("what is left is %v", got)
	}
	if got, err := other.Recall(t.Context(), p, "k"); err != nil || !got.Vector.Equal(mine.Vector) {
		t.Errorf("recalled %v, %v, want %v", got.Vector, err, mine.Vector)
	}
	if found, err := other.CheckTrees(t.Context()); err != nil || found.Drift() != 0 {
		t.Errorf("CheckTrees = %+v, %v; want no drift", found, err)
	}
}

// An old context does not bring back pruned entries. An old state, as from an archive, does not
// bring back its versions: the pruned entries return to the vector and supersede them on every
// copy.
func TestVersionsOfPrunedActorsStaySuperseded(t *testing.T) {
	r, seen := withRetiredActors(t, "k")
	p, last := partitionOf("k"), seen[3]
	if _, err := r.Prune(t.Context(), p, retiredOf(t, r, "k", 3)); err != nil {
		t.Fatal(err)
	}

	next := mustPut(t, r, "k", "", 10, last.Vector)
	if len(next.Vector) != 1 || len(next.Versions) != 1 {
		t.Errorf("a context from before: %v; want one entry and one version", next)
	}

	mustMerge(t, r, "k", "", seen[1])
	back := mustGet(t, r, "k")
	if len(back.Versions) != 1 || !back.Vector.Includes(seen[1].Vector) {
		t.Errorf("a state from before: %v; want one version that covers %v", back, seen[1].Vector)
	}
	if got := version.Merge(seen[1], back); len(got.Versions) != 1 {
		t.Errorf("the merged state does not supersede the old one: %v", got)
	}

	// A new owner also stores the pruned entries, even if it already has the set.
	other := openReplica(t, newDisk("b"))
	state, err := r.State(t.Context(), p, "k")
	if err != nil || len(state.Pruned) != 3 {
		t.Fatalf("got %v, %v; want 3 pruned entries", state, err)
	}

	mustMerge(t, other, "k", "", state.Set)
	for range 2 {
		if _, err := other.MergeAll(t.Context(), p, []State{state}); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := other.Recall(t.Context(), p, "k"); err != nil || !got.Vector.Includes(last.Vector) {
		t.Errorf("recalled %v, %v, want %v in it", got.Vector, err, last.Vector)
	}
}
