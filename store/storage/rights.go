package storage

import (
	"context"
	"errors"
	"fmt"

	"cartwheel/store"
	"cartwheel/store/internal/trust"
	"cartwheel/store/ring"
	"cartwheel/store/version"
)

// inspectDisk gathers what the disk shows about itself at the start. It also returns the newest
// lease that was found.
func inspectDisk(kv KV, o Options) (e trust.Evidence, last counterLease, err error) {
	last, inDatabase, err := readIdentity(kv)
	if err != nil {
		return e, last, err
	}

	_, restored, restoredErr := kv.Get(restoredFromBackupKey)
	_, hasHistory, historyErr := kv.Get(historyKey)
	owner, owned, ownerErr := kv.Get(dirOwnerKey) // the earliest releases did not write it
	if err := errors.Join(restoredErr, historyErr, ownerErr); err != nil {
		return e, last, fmt.Errorf("read the origin of the directory: %w", err)
	}

	kept, inFile, err := readIdentityFile(o.FS, o.Dir)
	fileDamaged := errors.Is(err, store.ErrCorrupt)
	if err != nil && !fileDamaged {
		return e, last, err
	}

	// A backup that was copied into place has no mark, but it lacks the files beside the database.
	e.Restored = restored || owned && hasHistory && !inFile && !fileDamaged
	e.OtherOwner = owned && o.Self != "" && store.NodeID(owner) != o.Self
	e.NoIdentity = !inDatabase && !inFile

	switch {
	case e.Restored || e.OtherOwner: // the files may belong to another database
	case !inDatabase:
		e.DatabaseBehind, last = hasSmallFiles(o.FS, o.Dir), kept
	case inFile && last.isOlderThan(kept):
		e.DatabaseBehind, e.OtherOwner, last = true, last.Node != kept.Node, kept
	}
	return e, last, nil
}

// beginRun decides what the node may do with its disk, and writes its identity for this run. The
// need for a refill is recorded first, because the new identity replaces the evidence for it.
func (r *Replica) beginRun() error {
	e, last, err := inspectDisk(r.data, r.opts)
	if err != nil {
		return err
	}

	rights := trust.Decide(e)
	lease := last.nextIncarnation(r.opts, rights.Dots)
	if rights.NeedsRefill() && (r.opts.HasPeers || e.DatabaseBehind) {
		if e.DatabaseBehind {
			r.log.Error("database is missing or has lost writes, other owners restore them")
		} else {
			r.log.Warn("directory is a backup or another node's copy, other owners bring it up to date")
		}

		if err := r.recordRefill(context.Background(), lease.Node, allPartitions()); err != nil {
			return err
		}
	}

	var b Batch
	if err := r.requireConfirmation(e, &b); err != nil {
		return err
	}
	b.Delete(cleanShutdownKey)
	b.Delete(restoredFromBackupKey)
	if r.opts.Self != "" {
		b.Set(dirOwnerKey, []byte(r.opts.Self))
	}
	if err := r.saveLease(lease, &b); err != nil {
		return fmt.Errorf("begin incarnation %d: %w", lease.Incarnation, err)
	}

	r.ids = newCounterIssuer(r.opts, lease, func(l counterLease) error { return r.saveLease(l, new(Batch)) })
	r.ids.isNumberNew = lease.Node != last.Node
	return nil
}

// requireConfirmation adds a fence to a batch if the database is a copy. It needs none if it has
// one already, or was restored as part of a new cluster.
func (r *Replica) requireConfirmation(e trust.Evidence, b *Batch) error {
	if !e.IsCopy() || !r.opts.HasPeers {
		return nil
	}

	newCluster, _, restoredErr := r.data.Get(restoredFromBackupKey)
	fence, fenceErr := r.readFence()
	if len(newCluster) == 0 && fence == nil {
		b.Set(fenceKey, nil)
	}
	return errors.Join(restoredErr, fenceErr)
}

// saveLease writes a lease with a batch, and then its copy. In this order, a database that is
// behind the copy must have lost writes. Like any other write error, a failure is final.
func (r *Replica) saveLease(l counterLease, b *Batch) error {
	b.Set(identityKey, l.encode())
	if err := r.write(r.data, b); err != nil {
		return err
	}
	if err := writeIdentityFile(r.opts.FS, r.opts.Dir, l); err != nil {
		return r.recordWriteError(err)
	}
	return nil
}

// recordRefill limits the reads of partitions until they are refilled. It also notes the number of
// the disk, so that a peer's report of an earlier disk does not begin the refill again.
func (r *Replica) recordRefill(ctx context.Context, disk uint64, partitions []ring.Partition) error {
	if err := r.gate.enter(ctx); err != nil {
		return err
	}
	defer r.gate.leave()

	r.damage.markLost(partitions...)
	if err := r.damage.save(ctx); err != nil {
		return err
	}
	return r.saveKnownDisk(ctx, r.opts.Self, disk)
}

// Refill marks all partitions as lost, because the disk lacks something that the node has reported.
func (r *Replica) Refill(ctx context.Context) error {
	return r.recordRefill(context.WithoutCancel(ctx), r.ids.node, allPartitions())
}

// rights returns what the node may do now with a partition that is lost, or with another one.
func (r *Replica) rights(lost bool) trust.Rights {
	return trust.Decide(trust.Evidence{
		Refilling: lost, Fenced: r.Fenced() != nil, WriteFailed: r.writeErr.Load() != nil,
	})
}

// Healthy returns nil, or the error after which no more writes are accepted.
func (r *Replica) Healthy() error {
	if r.rights(false).Dots == trust.NoDots {
		return r.stoppedError()
	}
	return nil
}

// stoppedError explains why a fence or a write error has stopped the replica. It returns nil if the
// fence has just ended.
func (r *Replica) stoppedError() error {
	if cause := r.writeErr.Load(); cause != nil {
		return fmt.Errorf("%w: %w", ErrStopped, *cause)
	}
	return r.CheckNotFenced()
}

// inspectIncoming examines a set from another node, which is about to be merged into rec.
func (r *Replica) inspectIncoming(ctx context.Context, key store.Key, rec record, s version.Set) error {
	if err := r.admitOrigins(s); err != nil {
		return err
	}
	return r.detectAmnesia(ctx, key, rec, s.Vector)
}

// detectAmnesia logs an error if a vector from another node, which is about to be merged into rec,
// shows that this node has forgotten events. The first time, it begins a refill.
func (r *Replica) detectAmnesia(ctx context.Context, key store.Key, rec record, v version.Vector) error {
	amnesia, err := r.ids.detectAmnesia(ctx, rec, v)
	if !amnesia {
		return err
	}

	r.log.Error("received events of this node that it does not know: was its disk rolled back?",
		"key", string(key), "vector", v.String())
	if first := r.amnesia.Add(1) == 1; err != nil || !first || !r.opts.HasPeers {
		return err
	}
	return r.Refill(ctx)
}

// A RefillError is the error of a read from a partition that has yet to be refilled. It has what
// the node holds so far, which a sloppy read may use. It wraps store.ErrCorrupt.
type RefillError struct {
	Partition ring.Partition
	Set       version.Set
}

// Error says that the partition is not restored yet.
func (e *RefillError) Error() string {
	return fmt.Sprintf("files of partition %d were damaged or replaced, and other owners have not restored it yet: %v",
		e.Partition, store.ErrCorrupt)
}

// Unwrap returns store.ErrCorrupt.
func (e *RefillError) Unwrap() error { return store.ErrCorrupt }
