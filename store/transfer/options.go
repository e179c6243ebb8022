package transfer

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/internal/option"
	"cartwheel/store/merkle"
	"cartwheel/store/repair"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// Local is the storage of this node.
type Local interface {
	repair.WalkLocal
	// Trees describes all trees with keys in the partitions for which owned is true, by partition.
	Trees(owned func(ring.Partition) bool) []admin.TreeStat
	// State returns the node's own record of a key.
	State(ctx context.Context, p ring.Partition, key store.Key) (storage.State, error)
	// MergeAll merges states into the node's own records. The keys must ascend.
	MergeAll(ctx context.Context, p ring.Partition, states []storage.State) (changed int, err error)
	// DropAll deletes records that still have the given leaves. The keys must ascend.
	DropAll(ctx context.Context, p ring.Partition, known []merkle.Leaf) (dropped int, err error)
	// Release ends the quarantine of damaged records in a partition that the node no longer owns.
	Release(ctx context.Context, p ring.Partition) (released int, err error)
	// HintTargets returns the owners that have hints here, sorted.
	HintTargets(ctx context.Context) ([]admin.HintStat, error)
	// NextHints returns hints for a target after a cursor. next is nil if there are no more.
	NextHints(
		ctx context.Context, target store.NodeID, after []byte, limit int,
	) (hints []storage.Hint, next []byte, err error)
	// DropHint deletes a hint, unless it has changed.
	DropHint(ctx context.Context, h storage.Hint) (dropped bool, err error)
}

// A Recoverer is a Local that knows which partitions it has lost.
type Recoverer interface {
	// Lost returns the partitions of which records may be missing because files were damaged.
	Lost() []ring.Partition
	// Recovered records that all data that the other owners have for a partition was merged here.
	Recovered(ctx context.Context, p ring.Partition) error
}

// Peers sends requests to other nodes.
type Peers interface {
	repair.WalkPeers
	// Fetch returns the node's own records of the given keys, which must ascend. It returns as
	// many as fit into one reply, but at least the first. A record that the node cannot read is
	// Damaged.
	Fetch(ctx context.Context, from store.NodeID, p ring.Partition, keys []store.Key) ([]Fetched, error)
	// HandOver returns when the node, an owner of the partition, has merged the states and has
	// them on disk. The keys must ascend.
	HandOver(ctx context.Context, to store.NodeID, p ring.Partition, states []storage.State) error
}

// Fetched is one record in a reply.
type Fetched struct {
	Set       version.Set    // zero: the node has no record
	Pruned    version.Vector // entries that were pruned from its vector
	SizeBytes int            // size on the network
	Damaged   bool
}

// A Placement knows the layouts of the cluster.
type Placement interface{ Now() transition.History }

// Options of transfers.
type Options struct {
	Self      store.NodeID  // this node; required
	Placement Placement     // required
	Local     Local         // required
	Peers     Peers         // required
	Rand      store.Rand    // randomizes the times of rounds; required
	Interval  time.Duration // between searches for records to delete; default 5s
	Timeout   time.Duration // limit for one request; default 1s
	Page      int           // leaves in one request; default 1024
	Batch     int           // keys in one request; default 256
	// most bytes a second that this node copies or hands over; default 32 MiB
	RateBytes int
	// Admit waits until work after the next sizeBytes bytes may go on without slowing down
	// clients, or returns the error of ctx; default: no wait. RateBytes applies in addition.
	Admit      func(ctx context.Context, sizeBytes int) error
	BatchBytes int          // size at which a message of a handover is full; default 1 MiB
	Logger     *slog.Logger // default discards
	// ConfirmLayout brings Placement up to date with other nodes, and returns an error if too few
	// of them answer. Refills call it, because a replaced disk may have an old layout; default none.
	ConfirmLayout func(ctx context.Context) error
	// BeginFetch is called before records are fetched, and end once they are stored. It tells the
	// node under which history they were requested; default none.
	BeginFetch func() (h transition.History, end func())
}

func (o Options) withDefaults() Options {
	if o.BatchBytes <= 0 {
		o.BatchBytes = messageSizeBytesMax
	}
	o.Interval = cmp.Or(o.Interval, 5*time.Second)
	o.Timeout = cmp.Or(o.Timeout, time.Second)
	o.Page = cmp.Or(o.Page, 1024)
	o.Batch = cmp.Or(o.Batch, 256)
	o.RateBytes = cmp.Or(o.RateBytes, 32<<20)

	if o.ConfirmLayout == nil {
		o.ConfirmLayout = func(context.Context) error { return nil }
	}
	if o.BeginFetch == nil {
		o.BeginFetch = func() (transition.History, func()) { return transition.History{}, func() {} }
	}

	o.Admit = option.Admit(o.Admit)
	o.Logger = option.Logger(o.Logger)
	return o
}

func (o Options) validate() error {
	v := option.Validator{Mechanism: "transfer"}
	v.RejectIf(o.Self == "", "no Self")
	v.RejectIf(o.Placement == nil, "no Placement")
	v.RejectIf(o.Local == nil, "no Local")
	v.RejectIf(o.Peers == nil, "no Peers")
	v.RejectIf(o.Rand == nil, "no Rand")
	v.RejectIf(o.Interval < 0 || o.Timeout < 0, "want no negative durations")
	v.RejectIf(o.Page < 1 || o.Batch < 1 || o.RateBytes < 1, "want Page, Batch and RateBytes of at least 1")
	return v.Err()
}
