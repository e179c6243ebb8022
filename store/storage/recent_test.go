package storage

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
)

// A countedKV counts reads, and calls a hook before each write.
type countedKV struct {
	KV
	gets     int
	applying func(b *Batch) error // before each write; nil: nothing
}

func (c *countedKV) Get(key []byte) ([]byte, bool, error) {
	c.gets++
	return c.KV.Get(key)
}

func (c *countedKV) Apply(b *Batch, sync bool) error {
	if c.applying != nil {
		if err := c.applying(b); err != nil {
			return err
		}
	}
	return c.KV.Apply(b, sync)
}

// changes returns a batch of keys and values, where "" deletes.
func changes(pairs ...string) *Batch {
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
	var under *countedKV
	for _, c := range []struct {
		name string
		do   func(kv *recentKV) error
		want string // the value of "a"; empty if there is none
		gets int    // how often the engine was asked
	}{
		{"written", func(kv *recentKV) error {
			return kv.Apply(changes("a", "1", "b", "2"), false)
		}, "1", 0},
		{"written again", func(kv *recentKV) error {
			return errors.Join(kv.Apply(changes("a", "1"), false), kv.Apply(changes("a", "2"),
				false))
		}, "2", 0},
		{"deleted", func(kv *recentKV) error {
			return errors.Join(kv.Apply(changes("a", "1"), false), kv.Apply(changes("a", ""),
				false))
		}, "", 0},
		{"written again while it is read", func(kv *recentKV) error {
			err := kv.Apply(changes("a", "1"), false)
			under.applying = func(*Batch) error {
				if _, known := kv.get([]byte("a")); known {
					return errors.New("a value that is being replaced was shown")
				}
				return nil
			}
			return errors.Join(err, kv.Apply(changes("a", "2"), false))
		}, "2", 0},
		{"never written", func(kv *recentKV) error {
			return kv.Apply(changes("b", "2"), false)
		}, "", 1},
		{"forgotten", func(kv *recentKV) error {
			err := kv.Apply(changes("a", "1"), false)
			kv.forget()
			return err
		}, "1", 1},
		{"a write that failed", func(kv *recentKV) error {
			err := kv.Apply(changes("a", "1"), false)
			under.applying = func(*Batch) error { return errFull }
			if got := kv.Apply(changes("a", "2"), false); !errors.Is(got, errFull) {
				return fmt.Errorf("got %v, want %v", got, errFull)
			}
			return err
		}, "1", 1},
		{"a write beside another", func(kv *recentKV) error {
			under.applying = func(*Batch) error {
				under.applying = nil
				// this inner write reaches the engine first
				return kv.Apply(changes("a", "2"), false)
			}
			return kv.Apply(changes("a", "1"), false)
		}, "1", 1},
		{"a value of the size of many", func(kv *recentKV) error {
			return kv.Apply(changes("a", strings.Repeat("x", 1<<10)), false)
		}, strings.Repeat("x", 1<<10), 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			under = &countedKV{KV: openTestPebble(t, PebbleOptions{})}
			kv := newRecentKV(under, 64<<10)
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
	under := &countedKV{KV: openTestPebble(t, PebbleOptions{})}
	kv := newRecentKV(under, 64<<10)
	value := bytes.Repeat([]byte("x"), 100)
	for i := range 1000 {
		b := &Batch{}
		b.Set(fmt.Appendf(nil, "k%03d", i), value)
		if err := kv.Apply(b, false); err != nil {
			t.Fatal(err)
		}
	}
	fit := (64 << 10) / (recentEntrySizeBytes + len("k000") + len(value))
	for i := range 1000 {
		before := under.gets
		if _, ok, err := kv.Get(fmt.Appendf(nil, "k%03d", i)); !ok || err != nil {
			t.Fatal(ok, err)
		}
		if fromMemory := under.gets == before; fromMemory != (i >= 1000-fit) {
			t.Fatalf("key %d was read from memory: %t, want the last %d of 1000 to be", i,
				fromMemory, fit)
		}
	}
	if kv.forget(); kv.sizeBytes != 0 {
		t.Errorf("%d bytes are counted where nothing is kept", kv.sizeBytes)
	}
}

func TestCheckBypassesRecentWriteCache(t *testing.T) {
	r := open(t, newDisk("a"))
	mustPut(t, r, "milk", "", 1, nil)
	damage(t, r.engines["data"], dataKey(part("milk"), "milk"))
	if _, err := r.Get(t.Context(), part("milk"), "milk"); err != nil {
		t.Errorf("read from memory: %v", err)
	}
	if check := mustCheck(t, r); check.Damaged != 1 {
		t.Errorf("got %+v, want a damaged record", check)
	}
}
