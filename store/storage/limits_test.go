package storage

import (
	"context"
	"errors"
	"testing"
	"time"

	"cartwheel/store"
	"cartwheel/store/clock"
	"cartwheel/store/version"
)

// A key at its size limit refuses further siblings, but accepts the put that merges them.
func TestKeyDoesNotGrowBeyondItsLimit(t *testing.T) {
	full := version.Set{}
	for n := range store.ObjectSizeBytesMax / store.ValueSizeBytesMax {
		dot := version.Dot{Node: 1, Epoch: 1, Counter: uint64(n + 1)}
		full = full.Put(nil, version.Version{Dot: dot, Value: make([]byte, store.ValueSizeBytesMax)})
	}

	if err := checkKeyGrowthLimits(full, Write{Value: []byte("v")}); !errors.Is(err, store.ErrTooLarge) ||
		!store.Definite(err) {
		t.Errorf("a blind put on top: got %v; want a definite ErrTooLarge", err)
	}
	if err := checkKeyGrowthLimits(full, Write{Value: []byte("v"), Past: full.Vector}); err != nil {
		t.Errorf("the put that merges: got %v", err)
	}
	if err := checkKeyGrowthLimits(version.Set{}, Write{Value: make([]byte, store.ValueSizeBytesMax)}); err != nil {
		t.Errorf("the largest value: got %v", err)
	}
}

func TestKeyDoesNotGrowByReplacingSmallSiblings(t *testing.T) {
	small := version.Dot{Node: 1, Epoch: 1, Counter: 1}
	large := version.Dot{Node: 2, Epoch: 1, Counter: 1}
	over := version.Set{}.Put(nil, version.Version{Dot: small, Value: []byte("ab")}).
		Put(nil, version.Version{Dot: large, Value: make([]byte, store.ObjectSizeBytesMax)})

	for value, want := range map[string]error{"": nil, "ab": nil, "abc": store.ErrTooLarge} {
		w := Write{Value: []byte(value), Past: version.Vector{small}}
		if err := checkKeyGrowthLimits(over, w); !errors.Is(err, want) {
			t.Errorf("%q in place of two bytes: got %v, want %v", value, err, want)
		}
	}
}

func TestPageOfHintsIsLimitedByItsSize(t *testing.T) {
	r := openReplica(t, newDisk("a"))
	for _, key := range []store.Key{"a", "b", "c", "d", "e", "f"} {
		w := Write{Value: make([]byte, hintPageBytes/4)}
		if _, err := r.Put(t.Context(), partitionOf(key), key, "b", w); err != nil {
			t.Fatal(err)
		}
	}

	first, next, firstErr := r.NextHints(t.Context(), "b", nil, 64)
	second, end, err := r.NextHints(t.Context(), "b", next, 64)
	if err = errors.Join(firstErr, err); len(first) != 4 || len(second) != 2 || end != nil || err != nil {
		t.Errorf("got pages of %d and %d, the cursor %q and %v; want 4, 2 and the end",
			len(first), len(second), end, err)
	}
}

func TestLackOfMemoryRefusesOperationsWithoutEffect(t *testing.T) {
	r := openReplica(t, newDisk("a"))
	for key, hintFor := range map[store.Key]store.NodeID{"record": "", "hint": "b"} {
		before := mustPut(t, r, key, hintFor, 1, nil)
		check := r.opts.CheckMemory
		r.opts.CheckMemory = func(int) error { return store.ErrOverloaded }
		_, getErr := r.Get(t.Context(), partitionOf(key), key)
		_, putErr := r.Put(t.Context(), partitionOf(key), key, hintFor, Write{Value: []byte("v")})
		_, mergeErr := r.Merge(t.Context(), partitionOf("new"), "new", hintFor, before)
		r.opts.CheckMemory = check

		for _, err := range []error{getErr, putErr, mergeErr} {
			if !errors.Is(err, store.ErrOverloaded) {
				t.Errorf("%s: got %v, want ErrOverloaded", key, err)
			}
		}
		if got, other := mustGet(t, r, key), mustGet(t, r, "new"); !got.Equal(before) || !other.IsZero() {
			t.Errorf("%s: got %v and %v, want %v and nothing", key, got, other, before)
		}
	}
}

// Last write wins leaves no siblings behind on the node that coordinates, and a clock that is
// set back does not make the later write lose.
func TestLastWriteWinsSupersedesLocalSiblings(t *testing.T) {
	skewed := &clock.Skewed{Base: stoppedClock{}}
	d := newDisk("a")
	r, err := Open(Options{FS: d.fs, Dir: "node", Self: "a", Rand: seededRand(1), Clock: skewed})
	if err != nil {
		t.Fatal(err)
	}
	defer closeReplica(t, r)

	put := func(n int) version.Set {
		s, err := r.Put(context.Background(), partitionOf("k"), "k", "", Write{
			Value:   []byte{byte(n)},
			WriteID: writeID(n), LastWriteWins: true,
		})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}

	skewed.Set(time.Hour)
	first := put(1)
	skewed.Set(0)
	second := put(2)
	if len(second.Versions) != 1 || second.Versions[0].Stamp != first.Versions[0].Stamp+1 {
		t.Errorf("after a clock was set back: %+v behind %+v", second.Versions, first.Versions)
	}

	skewed.Set(2 * time.Hour)
	if third := put(3); third.Versions[0].Stamp != int64(2*time.Hour) {
		t.Errorf("stamp %v, want the clock's", time.Duration(third.Versions[0].Stamp))
	}
}
