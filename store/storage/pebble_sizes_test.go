package storage

import (
	"errors"
	"fmt"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
)

// Without a cache, every read goes to the tables on disk and returns the same data. With the
// default cache, each block is read once.
func TestDatabaseReadsItsTables(t *testing.T) {
	const size = 1 << 20
	for _, c := range []struct {
		cacheSizeBytes int
		least, most    int64
	}{{CacheSizeBytesMin, 400, math.MaxInt64}, {size, 0, 40}} {
		kv := openTestPebble(t, PebbleOptions{
			MemtableSizeBytes: size,
			CacheSizeBytes:    c.cacheSizeBytes,
		})

		value := make([]byte, 1<<10)
		for i := range 2 * size / len(value) {
			b := &Batch{}
			b.Set(fmt.Appendf(nil, "k%04d", i), fmt.Appendf(value, "%d", i))
			if err := kv.Apply(b, false); err != nil {
				t.Fatal(err)
			}
		}

		// compact now, so that no table changes during the reads
		if err := kv.db.Compact(t.Context(), []byte("k"), []byte("l"), false); err != nil {
			t.Fatal(err)
		}

		var before int64
		for range 2 {
			before = kv.db.Metrics().BlockCache.Misses
			for i := range 400 {
				got, ok, err := kv.Get(fmt.Appendf(nil, "k%04d", i))
				if want := fmt.Sprint(i); err != nil || !ok || string(got[len(value):]) != want {
					t.Fatalf("key %d: %d bytes, %t, %v; want a value that ends with %s", i, len(got), ok, err, want)
				}
			}
		}

		if missed := kv.db.Metrics().BlockCache.Misses - before; missed < c.least || missed > c.most {
			t.Errorf("a cache of %d bytes: 400 reads took %d blocks from the disk, want %d to %d",
				c.cacheSizeBytes, missed, c.least, c.most)
		}
	}
}

func openTestPebble(t *testing.T, o PebbleOptions) *pebbleKV {
	o.FS, o.Dir = vfs.NewMem(), "data"
	kv, err := openPebble(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := kv.Close(); err != nil {
			t.Error(err)
		}
	})
	return kv
}

func TestWritesOfAGroupShareASync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kv := openTestPebble(t, PebbleOptions{GroupCommit: 20 * time.Millisecond})
		began := time.Now()
		write := func(key string, want time.Duration) {
			b := &Batch{}
			b.Set([]byte(key), nil)
			if err := kv.Apply(b, true); err != nil {
				t.Error(err)
			}
			if took := time.Since(began); took != want {
				t.Errorf("%s is on disk after %v, want %v", key, took, want)
			}
		}
		write("alone", 0)
		var group sync.WaitGroup
		group.Go(func() { write("one", 20*time.Millisecond) })
		group.Go(func() { write("other", 20*time.Millisecond) })
		group.Wait()
	})
}

func TestTableIsNotReadForAKeyThatItDoesNotHave(t *testing.T) {
	kv := openTestPebble(t, PebbleOptions{})
	b := &Batch{}
	for i := range 100 {
		b.Set(fmt.Appendf(nil, "k%04d", 2*i), nil)
	}
	if err := errors.Join(kv.Apply(b, false), kv.db.Flush()); err != nil {
		t.Fatal(err)
	}

	for i := range 99 {
		if _, ok, err := kv.Get(fmt.Appendf(nil, "k%04d", 2*i+1)); ok || err != nil {
			t.Fatalf("key %d: %t, %v; want not found", 2*i+1, ok, err)
		}
	}
	if spared := kv.db.Metrics().Filter.Hits; spared < 90 {
		t.Errorf("filters spared %d of 99 reads", spared)
	}
}

func TestSizesOfADatabaseAreBounded(t *testing.T) {
	for _, o := range []PebbleOptions{
		{MemtableSizeBytes: MemtableSizeBytesMin - 1},
		{MemtableSizeBytes: MemtableSizeBytesMax + 1},
		{CacheSizeBytes: -1},
		{CacheSizeBytes: CacheSizeBytesMax + 1},
		{GroupCommit: -time.Millisecond},
		{GroupCommit: GroupCommitMax + 1},
	} {
		o.FS, o.Dir = vfs.NewMem(), "data"
		if _, err := OpenPebble(o); !errors.Is(err, store.ErrInvalid) {
			t.Errorf("%+v: got %v, want ErrInvalid", o, err)
		}
	}
}
