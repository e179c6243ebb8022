package admission

import (
	"fmt"
	"hash/maphash"
	"runtime"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"cartwheel/store"
)

const (
	// LargeBytes is the size from which a value, record or message needs room in a [Memory]. The
	// limit on concurrent requests bounds the memory of smaller ones.
	LargeBytes = 16 << 10
	// copiesPerUse is how many more copies of some data a node makes to decode, store and send it.
	copiesPerUse = 4
	// futileCollectionPause is the pause after a garbage collection that has not made room.
	futileCollectionPause = 100 * time.Millisecond
)

// A Memory refuses work on large data while the heap is too full for it. It measures the heap, so
// it also sees data that outlives its request, such as a reply that a client is slow to read. It
// never waits for other requests, because nodes that wait for each other's memory would deadlock.
// A nil *Memory has no limit.
type Memory struct {
	limitBytes int64
	heapBytes  func() int64 // garbage included
	collect    func()
	now        func() time.Duration
	reserved   atomic.Int64
	uploads    uploads

	seed  maphash.Seed
	sizes [4096]atomic.Uint64 // 32 bits of a key's hash, then its size; a later key replaces it

	lock     chan struct{} // held during a decision, which may wait for a garbage collection
	pauseEnd time.Duration // of the pause after the last collection that has not made room
}

// NewMemory returns a Memory for a process whose Go runtime may use limitBytes. now is a monotonic
// clock.
func NewMemory(limitBytes int64, now func() time.Duration) *Memory {
	return &Memory{
		limitBytes: limitBytes, heapBytes: heapBytes, collect: runtime.GC, now: now,
		seed: maphash.MakeSeed(), lock: make(chan struct{}, 1),
		uploads: uploads{sizeBytesMax: limitBytes / uploadsShare},
	}
}

func heapBytes() int64 {
	samples := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64())
}

// Admit admits new work on sizeBytes, and keeps room for it until release is called. It fails with
// store.ErrOverloaded if that would fill half of the limit.
func (m *Memory) Admit(sizeBytes int) (release func(), err error) { return m.reserve(sizeBytes, 1, 2) }

// Reserve is Admit for work that has begun, here or on another node. It may fill two thirds of the
// limit, so new work is refused first. The rest is for garbage, small requests and data in transit.
func (m *Memory) Reserve(sizeBytes int) (release func(), err error) {
	return m.reserve(sizeBytes, 2, 3)
}

// Check is Reserve for data that the caller has just read and is about to use.
func (m *Memory) Check(sizeBytes int) error {
	release, err := m.Reserve(sizeBytes)
	if err == nil {
		release()
	}
	return err
}

// NoteSize remembers the size of a key's values for [Memory.LastSize].
func (m *Memory) NoteSize(key store.Key, sizeBytes int) {
	if m == nil {
		return
	}
	if slot, tag := m.sizeSlot(key); sizeBytes >= LargeBytes || slot.Load()>>32 == tag {
		slot.Store(tag<<32 | uint64(uint32(sizeBytes)))
	}
}

// LastSize returns the size that a large key had recently, or 0. A request does not show how much
// it will read. Without this, all requests for a hot key would begin, and none have room to finish.
func (m *Memory) LastSize(key store.Key) int {
	if m == nil {
		return 0
	}
	slot, tag := m.sizeSlot(key)
	if entry := slot.Load(); entry>>32 == tag {
		return int(uint32(entry))
	}
	return 0
}

func (m *Memory) sizeSlot(key store.Key) (slot *atomic.Uint64, tag uint64) {
	sum := maphash.String(m.seed, string(key))
	return &m.sizes[sum%uint64(len(m.sizes))], sum >> 32
}

// reserve keeps room for work on sizeBytes, if the total stays within a fraction of the limit.
func (m *Memory) reserve(sizeBytes int, numerator, denominator int64) (release func(), err error) {
	if m == nil || sizeBytes < LargeBytes {
		return func() {}, nil
	}

	mostBytes := m.limitBytes / denominator * numerator
	// The cap lets an idle node serve a record of any size, so that a client can shrink it.
	need := min(copiesPerUse*int64(sizeBytes), mostBytes/4)
	fits := func() bool { return m.heapBytes()+m.reserved.Load()+need <= mostBytes }

	m.lock <- struct{}{}
	defer func() { <-m.lock }()

	ok := fits()
	if !ok && m.now() >= m.pauseEnd {
		m.collect()
		if ok = fits(); !ok {
			m.pauseEnd = m.now() + futileCollectionPause
		}
	}
	if !ok {
		return nil, fmt.Errorf("too little free memory for %d bytes: %w", sizeBytes, store.ErrOverloaded)
	}
	m.reserved.Add(need)
	return func() { m.reserved.Add(-need) }, nil
}
