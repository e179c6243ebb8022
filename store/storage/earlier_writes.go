package storage

import (
	"fmt"
	"sync"

	"cartwheel/store"
	"cartwheel/store/version"
)

// writeOrigins tracks who has issued the versions of a replica that was empty at Open.
type writeOrigins struct {
	mu      sync.Mutex      // guards the fields below; never held during a wait
	isNew   map[uint64]bool // by node number: NoteNewDisk has named it; false: only versions have
	refuses func() bool     // see RefuseEarlierWrites; nil: never
}

// HoldsEarlierWrites reports whether the replica may have versions that other nodes have deleted
// and forgotten. These are all versions that were on the disk at Open, and all that it has received
// since, except its own and those of new disks.
func (r *Replica) HoldsEarlierWrites() bool {
	r.origins.mu.Lock()
	defer r.origins.mu.Unlock()

	for _, isNew := range r.origins.isNew {
		if !isNew {
			return true
		}
	}
	return r.openedWithData
}

// HasNewNumber reports whether the node number was chosen at Open.
func (r *Replica) HasNewNumber() bool { return r.ids.isNumberNew }

// NoteNewDisk records that no version with this node number was collected before Open.
func (r *Replica) NoteNewDisk(number uint64) {
	r.origins.mu.Lock()
	defer r.origins.mu.Unlock()
	r.origins.isNew[number] = true
}

// RefuseEarlierWrites keeps a replica without earlier writes in that state for as long as while
// reports true: a merge that has such a write fails with store.ErrWrongRing. It does not affect a
// replica that holds them already, so call HoldsEarlierWrites afterwards. while must not block.
func (r *Replica) RefuseEarlierWrites(while func() bool) {
	r.origins.mu.Lock()
	defer r.origins.mu.Unlock()
	r.origins.refuses = while
}

// admitOrigins records who has issued versions that are about to be merged, unless the replica must
// refuse them.
func (r *Replica) admitOrigins(s version.Set) error {
	if r.openedWithData {
		return nil
	}
	r.origins.mu.Lock()
	defer r.origins.mu.Unlock()

	for _, v := range s.Versions {
		if _, known := r.origins.isNew[v.Dot.Node]; known || r.ids.isOfThisRun(v.Dot) {
			continue
		}
		if r.origins.refuses != nil && r.origins.refuses() {
			return fmt.Errorf("this node has missed a sweep, and copies from before it may still arrive: %w",
				store.ErrWrongRing)
		}
		r.origins.isNew[v.Dot.Node] = false
	}
	return nil
}
