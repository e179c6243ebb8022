package storage

import (
	"bytes"
	"hash/crc32"
	"math"
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// A writeCacheKV caches recent writes. Most of them are read soon: by clients, and by the next put,
// which needs the record and its leaf. Searching the engine for them took a sixth of the time of a
// get. Only writes fill the cache, so a concurrent read cannot put an old value into it.
type writeCacheKV struct {
	KV
	sizeBytesMax int // size of all entries

	mu        sync.Mutex
	values    *simplelru.LRU[string, *cacheEntry]
	sizeBytes int
	stripes   [1 << 10]cacheStripe
}

// A cacheEntry is the last value that was written under a key.
type cacheEntry struct {
	value   []byte
	deleted bool
	stale   bool // a write of the key is under way
}

// A cacheStripe covers all keys with the same hash. If two writes in a stripe overlap, only the
// engine knows which was last, so neither is cached.
type cacheStripe struct {
	writes     int32 // writes under way
	overlapped bool  // two of them overlap
}

const (
	cacheEntryOverheadBytes = 128 // approximate overhead of an entry
	// the cache has room for at least this many entries; larger values are not cached
	cacheEntriesMin = 64
)

// newWriteCacheKV returns a KV that caches up to sizeBytesMax bytes. 0 caches nothing.
func newWriteCacheKV(kv KV, sizeBytesMax int) *writeCacheKV {
	w := &writeCacheKV{KV: kv, sizeBytesMax: sizeBytesMax}
	// NewLRU fails only for sizes below 1
	w.values, _ = simplelru.NewLRU(math.MaxInt, func(key string, v *cacheEntry) {
		w.sizeBytes -= v.sizeBytes(len(key))
	})
	return w
}

func (v *cacheEntry) sizeBytes(keySizeBytes int) int {
	return cacheEntryOverheadBytes + keySizeBytes + cap(v.value)
}

func (w *writeCacheKV) Get(key []byte) ([]byte, bool, error) {
	if v, known := w.lookUp(key); known {
		return v.value, !v.deleted, nil
	}
	return w.KV.Get(key)
}

func (w *writeCacheKV) lookUp(key []byte) (v cacheEntry, known bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	at, ok := w.values.Get(string(key))
	if !ok || at.stale {
		return cacheEntry{}, false
	}
	return *at, true
}

func (w *writeCacheKV) Apply(b *Batch, sync bool) error {
	w.beginWrite(b)
	err := w.KV.Apply(b, sync)
	w.endWrite(b, err == nil)
	return err
}

// beginWrite marks the entries of all keys that a batch is about to change as stale.
func (w *writeCacheKV) beginWrite(b *Batch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, o := range b.ops {
		if v, ok := w.values.Peek(string(o.key)); ok {
			v.stale = true
		}
		s := w.stripeFor(o.key)
		s.overlapped = s.overlapped || s.writes > 0
		s.writes++
	}
}

// endWrite caches the changes of a batch, if the batch was written and no other write overlapped.
func (w *writeCacheKV) endWrite(b *Batch, written bool) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, o := range b.ops {
		s := w.stripeFor(o.key)
		v := cacheEntry{value: o.value, deleted: o.deleted}
		// The list index is read by scans, which do not use the cache.
		if written && !s.overlapped && !bytes.HasPrefix(o.key, listIndexPrefix) &&
			v.sizeBytes(len(o.key)) <= w.sizeBytesMax/cacheEntriesMin {
			w.insert(o.key, v)
		} else {
			w.values.Remove(string(o.key))
		}
		if s.writes--; s.writes == 0 {
			s.overlapped = false
		}
	}

	for w.sizeBytes > w.sizeBytesMax {
		w.values.RemoveOldest()
	}
}

func (w *writeCacheKV) insert(key []byte, v cacheEntry) {
	w.sizeBytes += v.sizeBytes(len(key))
	if at, ok := w.values.Get(string(key)); ok {
		w.sizeBytes -= at.sizeBytes(len(key))
		*at = v
		return
	}
	w.values.Add(string(key), &v)
}

func (w *writeCacheKV) stripeFor(key []byte) *cacheStripe {
	return &w.stripes[crc32.Checksum(key, castagnoli)%uint32(len(w.stripes))]
}

// purge empties the cache, so that the next reads go to the engine.
func (w *writeCacheKV) purge() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.values.Purge()
}
