package sim

import (
	"cmp"
	"sync"

	"cartwheel/store/storage"
)

// Pebble begins a new log and writes a table when its memtable is full. That moment is chance: the
// memtable is a skip list, whose heights come from the global random source (randomHeight in
// Pebble's internal/arenaskl). It decides what a loss of power leaves and what a damaged byte hits.
// So a simulated engine gets a memtable that never fills, and is flushed by a count of bytes.
const (
	memtableBytesMax = 192 << 10 // Pebble's first memtable has 256 KiB
	entryBytes       = 64        // that a change takes beside its key and value, on average less
)

// A memtable flushes an engine before a write that does not fit.
type memtable struct {
	storage.Flusher
	sizeBytes int

	mu        sync.Mutex // held for moments only
	usedBytes int
}

// withMemtable gives an engine a memtable of some size; 0: the largest.
func withMemtable(kv storage.KV, sizeBytes int) storage.KV {
	sizeBytes = min(cmp.Or(sizeBytes, memtableBytesMax), memtableBytesMax)
	return &memtable{Flusher: kv.(storage.Flusher), sizeBytes: sizeBytes}
}

func (m *memtable) Apply(b *storage.Batch, sync bool) error {
	if m.overflows(b) {
		if err := m.Flush(); err != nil {
			return err
		}
	}
	return m.Flusher.Apply(b, sync)
}

// overflows counts a batch, and reports whether it begins a new memtable.
func (m *memtable) overflows(b *storage.Batch) bool {
	size := 0
	b.Changes(func(key, value []byte, _ bool) { size += entryBytes + len(key) + len(value) })
	m.mu.Lock()
	defer m.mu.Unlock()
	full := m.usedBytes > 0 && m.usedBytes+size > m.sizeBytes
	if full {
		m.usedBytes = 0
	}
	m.usedBytes += size
	return full
}
