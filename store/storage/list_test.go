package storage

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"cartwheel/store"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
	"cartwheel/store/version"
)

func keysIn(states []State) (keys []store.Key) {
	for _, s := range states {
		keys = append(keys, s.Key)
	}
	return keys
}

// A listing returns the smallest keys of the requested partitions, regardless of other partitions.
func TestKeysComeInOrderOverPartitions(t *testing.T) {
	r := newDisk("a").open(t)
	defer closeReplica(t, r)

	var all []store.Key
	parts := map[ring.Partition]bool{}
	for i := range 300 {
		all = append(all, store.Key(fmt.Sprintf("k%03d%s", i, "---"[i%4:])))
		mustPut(t, r, all[i], "", i+1, nil)
		parts[partitionOf(all[i])] = true
	}

	want := KeyRange{Limit: 40}
	for p := range parts {
		want.Partitions = append(want.Partitions, p)
	}
	if len(want.Partitions) < 2 {
		t.Fatal("all keys are in one partition")
	}

	var got []store.Key
	for more := true; more; {
		page, err := r.Keys(context.Background(), want)
		if err != nil || len(page.States) == 0 || len(page.States) > want.Limit {
			t.Fatalf("a page of %d keys: %v; want 1 to %d", len(page.States), err, want.Limit)
		}
		for _, s := range page.States {
			if s.Set.IsZero() || s.Set.Versions[0].Value != nil {
				t.Errorf("%q: %v, want a version without a value", s.Key, s.Set)
			}
		}
		got, more = append(got, keysIn(page.States)...), page.More
		want.After = got[len(got)-1]
	}

	if !slices.Equal(got, all) {
		t.Errorf("got %q, want %q", got, all)
	}

	page, err := r.Keys(context.Background(), KeyRange{
		Partitions: want.Partitions, Prefix: "k01", After: "k013--", Limit: 9,
	})
	if err != nil || page.More || !slices.Equal(keysIn(page.States), all[14:20]) {
		t.Errorf("with a prefix: %+v, %v; want exactly %q", page, err, all[14:20])
	}
}

// A node that cannot read all records of a partition must not claim that its listing is complete.
func TestPartitionWithADamagedRecordIsUnreadable(t *testing.T) {
	d := newDisk("a")
	r := d.open(t)
	for i, key := range []store.Key{"a", "bb", "ccc"} {
		mustPut(t, r, key, "", i+1, nil)
	}

	corruptValue(t, r.data, dataKey(partitionOf("bb"), "bb"))
	if _, err := r.Get(t.Context(), partitionOf("bb"), "bb"); !errors.Is(err, store.ErrCorrupt) {
		t.Fatalf("a read finds the damage: %v; want ErrCorrupt", err)
	}

	want := KeyRange{Partitions: []ring.Partition{partitionOf("a"), partitionOf("bb"), partitionOf("ccc")}, Limit: 9}
	for when, open := range map[string]func(){
		"at first": func() {}, "after a restart": func() { closeReplica(t, r); r = d.open(t) },
	} {
		open()
		page, err := r.Keys(context.Background(), want)
		if err != nil || !slices.Equal(page.Unreadable, []ring.Partition{partitionOf("bb")}) ||
			!slices.Equal(keysIn(page.States), []store.Key{"a", "bb", "ccc"}) {
			t.Errorf("%s: got %+v, %v; want the keys a, bb and ccc, and only bb's partition unreadable",
				when, page, err)
		}
	}

	r.damage.markLost(partitionOf("a"))
	page, err := r.Keys(context.Background(), want)
	if err != nil || !slices.Contains(page.Unreadable, partitionOf("a")) {
		t.Errorf("a lost partition: %+v, %v; want it listed as unreadable", page, err)
	}

	mustFence(t, r)
	want.Partitions = want.Partitions[:0]
	if _, err := r.Keys(context.Background(), want); !errors.Is(err, store.ErrReadOnly) {
		t.Errorf("on a disk that was rolled back: %v", err)
	}
	closeReplica(t, r)
}

var fourPartitions = []ring.Partition{0, 1, 2, 3}

// A countingKV counts the bytes that are read.
type countingKV struct {
	KV
	read *int
}

func (c countingKV) Get(key []byte) ([]byte, bool, error) {
	value, ok, err := c.KV.Get(key)
	*c.read += len(value)
	return value, ok, err
}

func (c countingKV) Scan(lo, hi []byte, fn func(key, value []byte) bool) error {
	return c.KV.Scan(lo, hi, func(key, value []byte) bool {
		*c.read += len(value)
		return fn(key, value)
	})
}

func TestListingReadsNoValues(t *testing.T) {
	d, read := newDisk("a"), 0
	d.wrap = func(kv KV) KV { return countingKV{kv, &read} }
	r := openReplica(t, d)
	for _, key := range []store.Key{"a", "bb", "ccc"} {
		if _, err := r.Put(t.Context(), partitionOf(key), key, "", Write{Value: make([]byte, 1<<20)}); err != nil {
			t.Fatal(err)
		}
	}
	read = 0
	page, err := r.Keys(t.Context(), KeyRange{Partitions: fourPartitions, Limit: 2})
	if err != nil || len(page.States) != 2 || !page.More || read > 500 {
		t.Errorf("read %d bytes for %+v, %v; want at most 500 for 2 states, and more to come", read, page, err)
	}
}

// Arbitrary keys are put, merged and dropped. Sometimes the index must be rebuilt, as after an
// upgrade, or one of its entries is damaged.
func TestListingAgreesWithTheRecords(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ctx, d := t.Context(), newDisk("a")
		r := d.open(t)
		defer func() { closeReplica(t, r) }()

		draw := func(least int) store.Key {
			return store.Key(rapid.SliceOfN(rapid.SampledFrom([]byte{0, 1, 'a', 0xff}), least, 3).
				Draw(t, "key"))
		}

		sets := map[store.Key]version.Set{}
		for i := range 20 {
			var err error
			switch key, do := draw(1), rapid.IntRange(0, 19).Draw(t, "do"); {
			case do < 8:
				sets[key] = mustPut(t, r, key, "", i+1, nil)
			case do < 12:
				dot := version.Dot{Node: 9, Epoch: uint64(i + 1), Counter: 1}
				sets[key] = sets[key].Put(nil, version.Version{Dot: dot, Tombstone: true})
				_, err = r.MergeAll(ctx, partitionOf(key), []State{{Key: key, Set: sets[key]}})
			case do < 17:
				leaf := merkle.Leaf{Key: key, Sum: merkle.Sum(sets[key].Fingerprint(key))}
				_, err = r.DropAll(ctx, partitionOf(key), []merkle.Leaf{leaf})
				delete(sets, key)
			case do < 19 && !sets[key].IsZero():
				var b Batch
				b.Set(listIndexKey(partitionOf(key), key), []byte("damaged"))
				err = r.data.Apply(&b, true)
			case do == 19:
				var b Batch
				b.Set(leafFormatKey, []byte{merkle.Format, leafFormat})
				b.Delete(listIndexKey(partitionOf(key), key))
				b.Set(listIndexKey(0, "gone"), nil)
				err = r.data.Apply(&b, true)
				closeReplica(t, r)
				r = d.open(t)
			}
			if err != nil {
				t.Fatal(err)
			}
		}

		asked := KeyRange{Partitions: fourPartitions[:3], Prefix: draw(0), After: draw(0), Limit: 99}
		asked.Prefix = asked.Prefix[:len(asked.Prefix)/2]
		want := slices.DeleteFunc(slices.Sorted(maps.Keys(sets)), func(key store.Key) bool {
			return partitionOf(key) == 3 || key <= asked.After || key[:min(len(key), len(asked.Prefix))] != asked.Prefix
		})
		page, err := r.Keys(ctx, asked)
		if err != nil || !slices.Equal(keysIn(page.States), want) {
			t.Fatalf("listed %q, %v, want %q", keysIn(page.States), err, want)
		}

		for _, s := range page.States {
			if !s.Set.Equal(withoutValues(sets[s.Key])) {
				t.Fatalf("%q: listed %v, stored %v; want the same without values", s.Key, s.Set, sets[s.Key])
			}
		}
	})
}

func TestCheckCorrectsTheListIndex(t *testing.T) {
	r := openReplica(t, newDisk("a"))
	mustPut(t, r, "a", "", 1, nil)
	var b Batch
	b.Delete(listIndexKey(partitionOf("a"), "a"))
	if err := r.data.Apply(&b, true); err != nil {
		t.Fatal(err)
	}
	_, checked := r.CheckTrees(t.Context())
	page, err := r.Keys(t.Context(), KeyRange{Partitions: fourPartitions, Limit: 9})
	if err = errors.Join(checked, err); err != nil || len(page.States) != 1 {
		t.Errorf("listed %+v, %v; want one key", page, err)
	}
}

// The cost of a page depends on its size, and not on the total number of keys.
func BenchmarkKeys(b *testing.B) {
	const partitions = 256
	want := KeyRange{Limit: store.PageKeysDefault}
	for p := range ring.Partition(partitions) {
		want.Partitions = append(want.Partitions, p)
	}

	for _, count := range []int{10_000, 1_000_000} {
		r, err := Open(Options{Dir: "d", FS: vfs.NewMem(), Self: "a", Rand: seededRand(1)})
		if err != nil {
			b.Fatal(err)
		}

		states := map[ring.Partition][]State{}
		for i := range count {
			key := store.Key(fmt.Sprintf("user:%07d", i))
			p := ring.PartitionOf(key, partitions)
			set := version.Set{}.Put(nil, version.Version{
				Dot:   version.Dot{Actor: version.Actor{Node: 9, Epoch: 1}, Counter: uint64(i + 1)},
				Value: make([]byte, 100),
			})
			if states[p] = append(states[p], State{Key: key, Set: set}); len(states[p]) == 1000 {
				if _, err := r.MergeAll(b.Context(), p, states[p]); err != nil {
					b.Fatal(err)
				}
				states[p] = nil
			}
		}

		for p, rest := range states {
			if _, err := r.MergeAll(b.Context(), p, rest); err != nil {
				b.Fatal(err)
			}
		}

		for _, limit := range []int{store.PageKeysDefault, store.PageKeysMax} {
			b.Run(fmt.Sprintf("%d-of-%d", limit, count), func(b *testing.B) {
				want := want
				want.Limit, want.After = limit, store.Key(fmt.Sprintf("user:%07d", count/2))
				for b.Loop() {
					page, err := r.Keys(b.Context(), want)
					if err != nil || len(page.States) != limit {
						b.Fatalf("%d keys, %v; want %d", len(page.States), err, limit)
					}
				}
			})
		}

		if err := r.Close(); err != nil {
			b.Fatal(err)
		}
	}
}
