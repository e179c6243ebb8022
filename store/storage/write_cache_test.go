package storage

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
)

// A hookedKV counts reads, and calls a hook before each write.
type hookedKV struct {
	KV
	gets     int
	applying func(b *Batch) error // before each write; nil: nothing
}

func (v *hookedKV) Get(key []byte) ([]byte, bool, error) {
	v.gets++
	return v.KV.Get(key)
}

func (v *hookedKV) Apply(b *Batch, sync bool) error {
	if v.applying != nil {
		if err := v.applying(b); err != nil {
			return err
		}
	}
	return v.KV.Apply(b, sync)
}

// newTestBatch returns a batch of keys and values, where "" deletes.
func newTestBatch(pairs ...string) *Batch {
	b := &Batch{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] == "" {
			b.Delete([]byte(pairs[i]))
		} else {
			b.Set([]byte(pairs[i]), []byte(pairs[i+1]))
		}
	}
	return b
}

func TestRecentWritesAreReadFromCache(t *testing.T) {
	errFull := errors.New("disk full")
	var under *hookedKV
	for _, c := range []struct {
		name string
		do   func(kv *writeCacheKV) error
		want string // the value of "a"; empty if there is none
		gets int    // how often the engine was asked
	}{
		{"written", func(kv *writeCacheKV) error {
			return kv.Apply(newTestBatch("a", "1", "b", "2"), false)
		}, "1", 0},
		{"written again", func(kv *writeCacheKV) error {
			return errors.Join(kv.Apply(newTestBatch("a", "1"), false), kv.Apply(newTestBatch("a", "2"), false))
		}, "2", 0},
		{"deleted", func(kv *writeCacheKV) error {
			return errors.Join(kv.Apply(newTestBatch("a", "1"), false), kv.Apply(newTestBatch("a", ""), false))
		}, "", 0},
		{"written again while it is read", func(kv *writeCacheKV) error {
			err := kv.Apply(newTestBatch("a", "1"), false)
			under.applying = func(*Batch) error {
				if _, known := kv.lookUp([]byte("a")); known {
					return errors.New("a value that is being replaced was shown")
				}
				return nil
			}
			return errors.Join(err, kv.Apply(newTestBatch("a", "2"), false))
		}, "2", 0},
		{"never written", func(kv *writeCacheKV) error {
			return kv.Apply(newTestBatch("b", "2"), false)
		}, "", 1},
		{"forgotten", func(kv *writeCacheKV) error {
			err := kv.Apply(newTestBatch("a", "1"), false)
			kv.purge()
			return err
		}, "1", 1},
		{"a write that failed", func(kv *writeCacheKV) error {
			err := kv.Apply(newTestBatch("a", "1"), false)
			under.applying = func(*Batch) error { return errFull }
			if got := kv.Apply(newTestBatch("a", "2"), false); !errors.Is(got, errFull) {
				return fmt.Errorf("got %v, want %v", got, errFull)
			}
			return err
		}, "1", 1},
		{"a write beside another", func(kv *writeCacheKV) error {
			under.applying = func(*Batch) error {
				under.applying = nil
				// this inner write reaches the engine first
				return kv.Apply(newTestBatch("a", "2"), false)
			}
			return kv.Apply(newTestBatch("a", "1"), false)
		}, "1", 1},
		{"a value of the size of many", func(kv *writeCacheKV) error {
			return kv.Apply(newTestBatch("a", strings.Repeat("x", 1<<10)), false)
		}, strings.Repeat("x", 1<<10), 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			under = &hookedKV{KV: openTestPebble(t, PebbleOptions{})}
			kv := newWriteCacheKV(under, 64<<10)
			if err := c.do(kv); err != nil {
				t.Fatal(err)
			}
			under.gets = 0
			got, ok, err := kv.Get([]byte("a"))
			if string(got) != c.want || ok != (c.want != "") || err != nil || under.gets != c.gets {
				t.Fatalf("got %.20q, %t, %v after asking the engine %d times; want %.20q after %d",
					got, ok, err, under.gets, c.want, c.gets)
			}
		})
	}
}

func TestRecentWriteCacheStaysWithinItsSize(t *testing.T) {
	under := &hookedKV{KV: openTestPebble(t, PebbleOptions{})}
	kv := newWriteCacheKV(under, 64<<10)
	value := bytes.Repeat([]byte("x"), 100)
	for i := range 1000 {
		b := &Batch{}
		b.Set(fmt.Appendf(nil, "k%03d", i), value)
		if err := kv.Apply(b, false); err != nil {
			t.Fatal(err)
		}
	}

	fit := (64 << 10) / (cacheEntryOverheadBytes + len("k000") + len(value))
	for i := range 1000 {
		before := under.gets
		if _, ok, err := kv.Get(fmt.Appendf(nil, "k%03d", i)); !ok || err != nil {
			t.Fatalf("Get(k%03d): found %v, error %v; want the key", i, ok, err)
		}
		if fromMemory := under.gets == before; fromMemory != (i >= 1000-fit) {
			t.Fatalf("key %d was read from memory: %t, want the last %d of 1000 to be", i, fromMemory, fit)
		}
	}

	if kv.purge(); kv.sizeBytes != 0 {
		t.Errorf("%d bytes are counted where nothing is kept", kv.sizeBytes)
	}
}

func TestCheckBypassesRecentWriteCache(t *testing.T) {
	r := openReplica(t, newDisk("a"))
	mustPut(t, r, "milk", "", 1, nil)
	corruptValue(t, r.engines["data"], dataKey(partitionOf("milk"), "milk"))
	if _, err := r.Get(t.Context(), partitionOf("milk"), "milk"); err != nil {
		t.Errorf("read from memory: %v", err)
	}
	if check := mustCheck(t, r); check.Damaged != 1 {
		t.Errorf("got %+v, want a damaged record", check)
	}
}
