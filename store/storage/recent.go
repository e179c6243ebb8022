package storage

import (
	"bytes"
	"hash/crc32"
	"math"
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// A recentKV caches recent writes. Most of them are read soon: by clients, and by the next put,
// which needs the record and its leaf. Searching the engine for them took a sixth of the time of a
// get. Only writes fill the cache, so a concurrent read cannot put an old value into it.
type recentKV struct {
	KV
	sizeBytesMax int // size of all entries

	mu        sync.Mutex
	values    *simplelru.LRU[string, *recent]
	sizeBytes int
	lanes     [1 << 10]lane
}

// A recent is the last value that was written under a key.
type recent struct {
	value   []byte
	deleted bool
	stale   bool // a write of the key is under way
}

// A lane covers all keys with the same hash. If two writes in a lane overlap, only the engine
// knows which was last, so neither is cached.
type lane struct {
	writes  int32 // writes under way
	crossed bool  // two of them overlap
}

const (
	recentEntrySizeBytes = 128 // approximate overhead of an entry
	// the cache has room for at least this many entries; larger values are not cached
	recentEntriesMin = 64
)

// newRecentKV returns a KV that caches up to sizeBytesMax bytes. 0 caches nothing.
func newRecentKV(kv KV, sizeBytesMax int) *recentKV {
	r := &recentKV{KV: kv, sizeBytesMax: sizeBytesMax}
	// NewLRU fails only for sizes below 1
	r.values, _ = simplelru.NewLRU(math.MaxInt, func(key string, v *recent) {
		r.sizeBytes -= v.sizeBytes(len(key))
	})
	return r
}

func (v *recent) sizeBytes(keySizeBytes int) int {
	return recentEntrySizeBytes + keySizeBytes + cap(v.value)
}

func (r *recentKV) Get(key []byte) ([]byte, bool, error) {
	if v, known := r.get(key); known {
		return v.value, !v.deleted, nil
	}
	return r.KV.Get(key)
}

func (r *recentKV) get(key []byte) (v recent, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	at, ok := r.values.Get(string(key))
	if !ok || at.stale {
		return recent{}, false
	}
	return *at, true
}

func (r *recentKV) Apply(b *Batch, sync bool) error {
	r.begin(b)
	err := r.KV.Apply(b, sync)
	r.end(b, err == nil)
	return err
}

// begin marks the entries of all keys that a batch is about to change as stale.
func (r *recentKV) begin(b *Batch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range b.ops {
		if v, ok := r.values.Peek(string(c.key)); ok {
			v.stale = true
		}
		l := r.laneOf(c.key)
		l.crossed = l.crossed || l.writes > 0
		l.writes++
	}
}

// end caches the changes of a batch, if the batch was written and no other write overlapped.
func (r *recentKV) end(b *Batch, written bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range b.ops {
		l := r.laneOf(c.key)
		v := recent{value: c.value, deleted: c.deleted}
		// The list index is read by scans, which do not use the cache.
		if written && !l.crossed && !bytes.HasPrefix(c.key, listPrefix) &&
			v.sizeBytes(len(c.key)) <= r.sizeBytesMax/recentEntriesMin {
			r.remember(c.key, v)
		} else {
			r.values.Remove(string(c.key))
		}
		if l.writes--; l.writes == 0 {
			l.crossed = false
		}
	}
	for r.sizeBytes > r.sizeBytesMax {
		r.values.RemoveOldest()
	}
}

func (r *recentKV) remember(key []byte, v recent) {
	r.sizeBytes += v.sizeBytes(len(key))
	if at, ok := r.values.Get(string(key)); ok {
		r.sizeBytes -= at.sizeBytes(len(key))
		*at = v
		return
	}
	r.values.Add(string(key), &v)
}

func (r *recentKV) laneOf(key []byte) *lane {
	return &r.lanes[crc32.Checksum(key, castagnoli)%uint32(len(r.lanes))]
}

// forget empties the cache, so that the next reads go to the engine.
func (r *recentKV) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.values.Purge()
}
