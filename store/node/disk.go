package node

import (
	"context"
	"sync/atomic"
	"time"

	"cartwheel/store"
	"cartwheel/store/merkle"
	"cartwheel/store/repair"
	"cartwheel/store/ring"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// A changeTrackingDisk is the node's storage, with the time of its last change. The result of a
// comparison with a peer is still valid if the comparison began after that time.
type changeTrackingDisk struct {
	*storage.Replica
	now       func() time.Duration
	changedAt atomic.Int64  // time of the last change
	changes   atomic.Uint64 // number of changes
}

var (
	_ store.HealthReporter    = (*changeTrackingDisk)(nil)
	_ repair.QuarantineLister = (*changeTrackingDisk)(nil)
)

func newChangeTrackingDisk(r *storage.Replica, now func() time.Duration) *changeTrackingDisk {
	d := &changeTrackingDisk{Replica: r, now: now}
	d.changedAt.Store(int64(now()))
	return d
}

// Put writes a version (see [storage.Replica.Put]).
func (d *changeTrackingDisk) Put(
	ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, w storage.Write,
) (version.Set, error) {
	defer d.noteChange()
	return d.Replica.Put(ctx, p, key, hintFor, w)
}

// Merge merges a set (see [storage.Replica.Merge]).
func (d *changeTrackingDisk) Merge(
	ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, s version.Set,
) (bool, error) {
	changed, err := d.Replica.Merge(ctx, p, key, hintFor, s)
	if changed || err != nil { // after an error it may have changed
		d.noteChange()
	}
	return changed, err
}

// Buffer merges a set (see [storage.Replica.Buffer]).
func (d *changeTrackingDisk) Buffer(
	ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, s version.Set,
) (bool, error) {
	changed, err := d.Replica.Buffer(ctx, p, key, hintFor, s)
	if changed || err != nil {
		d.noteChange()
	}
	return changed, err
}

// MergeAll merges states (see [storage.Replica.MergeAll]).
func (d *changeTrackingDisk) MergeAll(ctx context.Context, p ring.Partition, states []storage.State) (int, error) {
	changed, err := d.Replica.MergeAll(ctx, p, states)
	if changed > 0 || err != nil {
		d.noteChange()
	}
	return changed, err
}

// DropAll deletes records (see [storage.Replica.DropAll]).
func (d *changeTrackingDisk) DropAll(ctx context.Context, p ring.Partition, known []merkle.Leaf) (int, error) {
	dropped, err := d.Replica.DropAll(ctx, p, known)
	if dropped > 0 || err != nil {
		d.noteChange()
	}
	return dropped, err
}

// Prune removes entries from vectors (see [storage.Replica.Prune]).
func (d *changeTrackingDisk) Prune(ctx context.Context, p ring.Partition, known []storage.Retired) (int, error) {
	pruned, err := d.Replica.Prune(ctx, p, known)
	if pruned > 0 || err != nil {
		d.noteChange()
	}
	return pruned, err
}

// RestoreArchive merges an archive (see [storage.Replica.RestoreArchive]).
func (d *changeTrackingDisk) RestoreArchive(
	ctx context.Context, name string, p ring.Partition, partitions int,
) (keys, changed int, err error) {
	keys, changed, err = d.Replica.RestoreArchive(ctx, name, p, partitions)
	if changed > 0 || err != nil {
		d.noteChange()
	}
	return keys, changed, err
}

// Release ends quarantines, which may delete records (see [storage.Replica.Release]).
func (d *changeTrackingDisk) Release(ctx context.Context, p ring.Partition) (int, error) {
	released, err := d.Replica.Release(ctx, p)
	if released > 0 || err != nil {
		d.noteChange()
	}
	return released, err
}

// noteChange records the time of a completed change. If calls overlap, the later time is kept.
func (d *changeTrackingDisk) noteChange() {
	d.changes.Add(1)
	now := int64(d.now())
	for last := d.changedAt.Load(); last < now && !d.changedAt.CompareAndSwap(last, now); last = d.changedAt.Load() {
	}
}

// lastChange returns when the disk last changed.
func (d *changeTrackingDisk) lastChange() time.Duration { return time.Duration(d.changedAt.Load()) }
