package storage

import (
	"errors"

	"cartwheel/store"
	"cartwheel/store/ring"
)

// A savedCopy is a record, or the hint for an owner, as it was before a write of it failed.
type savedCopy struct {
	hintFor store.NodeID
	record
}

// hideFailedWrite makes reads of a key return what the node held before a write that ended with
// err. The engine may show that write although a restart will undo it. A read with blocking repair
// would then count this node as holding the write, and a later read could miss it.
//
// The caller must have locked the key. No write begins after the first WriteError, so only those
// that were under way are remembered, and they stay the last of their keys.
func (r *Replica) hideFailedWrite(err error, p ring.Partition, key store.Key, hintFor store.NodeID, held keyCopies) {
	if _, mayBeVisible := errors.AsType[*WriteError](err); mayBeVisible {
		before, _ := held.recordFor(hintFor)
		r.beforeFailedWrite.Store(partitionKey{p, key}, savedCopy{hintFor, before})
	}
}

// withoutFailedWrite returns the copies of a key without the change of a failed write.
func (r *Replica) withoutFailedWrite(p ring.Partition, key store.Key, c keyCopies) keyCopies {
	if r.writeErr.Load() == nil {
		return c
	}
	stored, failed := r.beforeFailedWrite.Load(partitionKey{p, key})
	if !failed {
		return c
	}

	saved := stored.(savedCopy)
	if saved.hintFor == "" {
		c.own = saved.record
	}
	for i := range c.hints {
		if c.hints[i].target == saved.hintFor {
			c.hints[i].record = saved.record
		}
	}
	return c
}

func (r *Replica) hasFailedWrite(at partitionKey) bool {
	_, failed := r.beforeFailedWrite.Load(at)
	return failed
}
