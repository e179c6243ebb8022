package sim

import (
	"cmp"
	"sync"

	"cartwheel/store/storage"
)

// Pebble starts a new log and writes a table when its memtable is full. That moment is not
// deterministic: the memtable is a skip list, whose heights come from the global random source
// (randomHeight in Pebble's internal/arenaskl). But it decides what survives a power loss, and
// what a corrupted byte affects. So a simulated engine is flushed by a byte count, before its real
// memtable can fill.
const (
	memtableBytesMax   = 192 << 10 // Pebble's first memtable has 256 KiB
	entryOverheadBytes = 64        // overhead per entry; the real average is lower
)

// An autoFlushKV wraps an engine, and flushes it before a write that would exceed sizeBytes.
type autoFlushKV struct {
	storage.Flusher
	sizeBytes int

	mu        sync.Mutex // never held while waiting
	usedBytes int
}

// withAutoFlush wraps an engine in a memtable of the given size; 0 means the maximum.
func withAutoFlush(kv storage.KV, sizeBytes int) storage.KV {
	sizeBytes = min(cmp.Or(sizeBytes, memtableBytesMax), memtableBytesMax)
	return &autoFlushKV{Flusher: kv.(storage.Flusher), sizeBytes: sizeBytes}
}

func (m *autoFlushKV) Apply(b *storage.Batch, sync bool) error {
	if m.addAndCheckFull(b) {
		if err := m.Flush(); err != nil {
			return err
		}
	}
	return m.Flusher.Apply(b, sync)
}

// addAndCheckFull adds a batch to the byte count, and reports whether a flush must precede it.
func (m *autoFlushKV) addAndCheckFull(b *storage.Batch) bool {
	size := 0
	b.Changes(func(key, value []byte, _ bool) { size += entryOverheadBytes + len(key) + len(value) })
	m.mu.Lock()
	defer m.mu.Unlock()
	full := m.usedBytes > 0 && m.usedBytes+size > m.sizeBytes
	if full {
		m.usedBytes = 0
	}
	m.usedBytes += size
	return full
}
