package storage

import (
	"context"
	"fmt"
	"path"

	"cartwheel/store"
	"cartwheel/store/ring/transition"
)

// Fence ends all service of this replica, reads included. Use it if the disk has missed a sweep.
// The next start moves both databases to damaged directories, and continues with empty ones. The
// old data then stays fenced until Unfence.
func (r *Replica) Fence(err error) {
	if r.fenceErr.CompareAndSwap(nil, &err) {
		r.log.Error("this disk has missed a sweep and may hold values that were deleted", "err", err)
		if r.mayHoldSoleCopies() {
			r.damage.soleCopies.Store(true)
		}
		r.damage.fenced.Store(true)
		r.reportDamagedTable(path.Join("data", wholeDatabaseMarker))
	}
}

// Fenced reports whether the damaged directories have fenced data, and whether that may have writes
// which the node has acknowledged alone.
func (r *Replica) Fenced() (fenced, soleCopies bool) {
	return r.damage.fenced.Load() && r.fenceErr.Load() == nil, r.damage.soleCopies.Load()
}

// Unfence lets the refill of a replica with fenced data proceed. With keep, it first salvages all
// damaged directories. Otherwise they stay as they are.
func (r *Replica) Unfence(ctx context.Context, keep bool) error {
	if err := r.gate.enter(ctx); err != nil {
		return err
	}
	defer r.gate.leave()

	if fenced, _ := r.Fenced(); !fenced {
		return fmt.Errorf("%s has no fenced data: %w", r.opts.Self, store.ErrInvalid)
	}
	if keep {
		for _, dir := range r.DamagedDirs() {
			if _, _, err := r.Salvage(ctx, dir); err != nil {
				return err
			}
		}
	}

	r.damage.fenced.Store(false)
	if err := r.damage.save(ctx); err != nil {
		r.damage.fenced.Store(true)
		return err
	}
	r.damage.soleCopies.Store(false)
	return nil
}

// noteSoleCopy records on disk that the node acknowledges a write without another node. See
// KeepHistory for the end of the note.
func (r *Replica) noteSoleCopy() error {
	if r.soleCopyNoted.Swap(true) {
		return nil
	}
	var b Batch
	b.Set(soleCopyKey, nil)
	return r.write(r.data, &b)
}

// mayHoldSoleCopies reports whether the database has the note of noteSoleCopy, or a layout with one
// replica. If the database cannot be read, the answer is yes.
func (r *Replica) mayHoldSoleCopies() bool {
	if r.gate.enter(context.Background()) != nil {
		return true
	}
	defer r.gate.leave()

	_, noted, noteErr := r.data.Get(soleCopyKey)
	stored, _, _ := r.data.Get(historyKey)
	h, err := transition.Decode(stored)
	return noted || noteErr != nil || err != nil || h.Oldest().Layout.Replicas() == 1
}
