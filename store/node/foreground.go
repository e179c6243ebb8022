package node

import (
	"context"
	"time"

	"cartwheel/store"
	"cartwheel/store/admission"
	"cartwheel/store/ring"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// openDisk opens the storage and creates the gate that limits background work.
func (n *Node) openDisk() (err error) {
	c := n.config
	if c.AdmissionTarget > 0 {
		if n.admission, err = admission.New(admission.Options{
			Target: c.AdmissionTarget,
			Now:    c.AdmissionNow,
		}); err != nil {
			return err
		}
	}

	n.changes.at.Store(int64(n.began))
	n.disk, err = storage.Open(storage.Options{
		FS:                c.FS,
		Dir:               c.Dir,
		Self:              c.ID,
		Rand:              c.Rand,
		Clock:             c.Clock,
		Logger:            c.Logger,
		Wrap:              c.Disk,
		Expiry:            n.clocks,
		MemtableSizeBytes: c.MemtableSizeBytes,
		CacheSizeBytes:    c.CacheSizeBytes,
		GroupCommit:       c.GroupCommit,
		ShareSyncs:        c.ShareSyncs,
		NoTableStats:      c.NoTableStats,
		Yield:             c.Yield,
		Pause:             c.Pause,
		HintSizeBytesMax:  c.HintSizeBytesMax,
		FlushAfter:        c.FlushAfter,
		PageKeys:          c.BatchKeys,
		BatchBytes:        c.BatchBytes,
		Admit:             n.admission.Of(admission.Rebuild),
		CheckMemory:       c.Memory.Check,
		OnStall:           n.admission.Stalled,
		HasPeers:          true,
		OnDamage:          c.OnDamage,
		OnChange:          func() { n.changes.note(c.Now()) },
	})
	return err
}

// A latencyReportingDisk wraps the disk for client requests, whichever node coordinates them. It
// reports their latency to the admission gate, which throttles background work accordingly.
// Operations without a request id, such as hints and repairs from other nodes, are not measured.
type latencyReportingDisk struct {
	*storage.Replica
	admission *admission.Gate
	now       func() time.Duration
}

// observeLatency records the latency of an operation that began at the given time.
func (f latencyReportingDisk) observeLatency(ctx context.Context, began time.Duration) {
	if store.RequestOf(ctx) != "" {
		f.admission.Observe(f.now() - began)
	}
}

// Get reads a key (see [storage.Replica.Get]).
func (f latencyReportingDisk) Get(ctx context.Context, p ring.Partition, key store.Key) (version.Set, error) {
	defer f.observeLatency(ctx, f.now())
	return f.Replica.Get(ctx, p, key)
}

// Recall reads a key (see [storage.Replica.Recall]).
func (f latencyReportingDisk) Recall(ctx context.Context, p ring.Partition, key store.Key) (version.Set, error) {
	defer f.observeLatency(ctx, f.now())
	return f.Replica.Recall(ctx, p, key)
}

// Put writes a version (see [storage.Replica.Put]).
func (f latencyReportingDisk) Put(
	ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, w storage.Write,
) (version.Set, error) {
	defer f.observeLatency(ctx, f.now())
	return f.Replica.Put(ctx, p, key, hintFor, w)
}

// Merge merges a set (see [storage.Replica.Merge]).
func (f latencyReportingDisk) Merge(
	ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, s version.Set,
) (bool, error) {
	defer f.observeLatency(ctx, f.now())
	return f.Replica.Merge(ctx, p, key, hintFor, s)
}

// Buffer merges a set (see [storage.Replica.Buffer]).
func (f latencyReportingDisk) Buffer(
	ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, s version.Set,
) (bool, error) {
	defer f.observeLatency(ctx, f.now())
	return f.Replica.Buffer(ctx, p, key, hintFor, s)
}
