package storage

import (
	"context"
	"errors"
	"fmt"
	iofs "io/fs"
	"path"

	"cartwheel/store"
	"cartwheel/store/internal/trust"
)

// Fence ends all service of this replica, reads included, until Unfence or Discard. The fence is
// stored with the data, so it lasts through restarts and is part of every copy. A replica that is
// fenced already keeps its cause, unless that is trust.ErrUnconfirmed.
//
// Calls of Fence, Unfence and Discard must not overlap.
func (r *Replica) Fence(ctx context.Context, cause error) error {
	if old := r.Fenced(); old != nil && !errors.Is(old, trust.ErrUnconfirmed) {
		return nil
	}
	r.setFence(cause)

	var b Batch
	if errors.Is(cause, trust.ErrUnconfirmed) {
		b.Set(fenceKey, nil)
	} else {
		b.Set(fenceKey, []byte(cause.Error()))
	}
	return r.writeFence(ctx, &b)
}

// Fenced returns the cause of the fence, or nil if there is none.
func (r *Replica) Fenced() error {
	if cause := r.fenceErr.Load(); cause != nil {
		return *cause
	}
	return nil
}

// Unfence lets the replica serve its data.
func (r *Replica) Unfence(ctx context.Context) error {
	var b Batch
	b.Delete(fenceKey)
	if err := r.writeFence(ctx, &b); err != nil {
		return err
	}
	r.fenceErr.Store(nil)
	return nil
}

// Discard makes the next start rename both databases to data.discarded and hints.discarded, and
// continue with empty ones and the given history of layouts, or with none if that is nil. It asks
// for that start with Options.OnDamage.
func (r *Replica) Discard(ctx context.Context, history []byte) error {
	if err := r.gate.enter(ctx); err != nil {
		return err
	}
	defer r.gate.leave()

	// The file has no effect while the database has a history of its own.
	err := r.opts.FS.Remove(path.Join(r.opts.Dir, historyFile))
	if history != nil {
		err = replaceFile(r.opts.FS, r.opts.Dir, historyFile, history)
	}
	if err != nil && !errors.Is(err, iofs.ErrNotExist) {
		return err
	}

	r.fenceErr.Store(&trust.ErrDiscarded)
	for name := range r.engines {
		r.damage.addTable(path.Join(name, discardMarker))
	}
	defer r.opts.OnDamage()
	return r.damage.save(context.WithoutCancel(ctx))
}

func (r *Replica) setFence(cause error) {
	r.fenceErr.Store(&cause)

	commands := fmt.Sprintf("cartwheelctl keep-data %[1]s, or cartwheelctl discard-data %[1]s", r.opts.Self)
	if errors.Is(cause, trust.ErrUnconfirmed) {
		r.log.Warn("serves nothing until an intact member or an operator confirms its disk", "commands", commands)
	} else {
		r.log.Error("serves nothing until an operator decides about its data", "commands", commands, "err", cause)
	}
}

func (r *Replica) writeFence(ctx context.Context, b *Batch) error {
	if err := r.gate.enter(ctx); err != nil {
		return err
	}
	defer r.gate.leave()
	return r.writeIgnoringFence(r.data, b)
}

// readFence returns the cause of the fence that is stored in the database, or nil.
func (r *Replica) readFence() (cause, err error) {
	switch text, found, err := r.data.Get(fenceKey); {
	case !found:
		return nil, err
	case len(text) == 0:
		return trust.ErrUnconfirmed, nil
	default:
		return errors.New(string(text)), nil
	}
}

// migrateFencedDirs converts a directory that release 36a2983 has fenced. That release moved the
// old data to damaged directories, and continued on new databases. Both are now fenced together. An
// interrupted migration is repeated.
func (r *Replica) migrateFencedDirs(ctx context.Context) (cause, err error) {
	cause = errors.New("its disk has missed a sweep")

	var b Batch
	b.Set(fenceKey, []byte(cause.Error()))
	if err := r.writeFence(ctx, &b); err != nil {
		return nil, err
	}
	for _, dir := range r.DamagedDirs() {
		if _, _, err := r.Salvage(ctx, dir); err != nil {
			return nil, err
		}
	}

	r.damage.hasFencedDirs.Store(false)
	return cause, r.damage.save(ctx)
}

// CheckNotFenced returns an error that wraps store.ErrReadOnly if no record may leave this node.
func (r *Replica) CheckNotFenced() error {
	if cause := r.Fenced(); cause != nil {
		return fmt.Errorf("%s is fenced, because %w: %w", r.opts.Self, cause, store.ErrReadOnly)
	}
	return nil
}
