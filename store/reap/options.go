package reap

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/clock"
	"cartwheel/store/internal/option"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
)

// Local is the storage of this node.
type Local interface {
	// Tombstones returns leaves of records that have only tombstones, none of them newer than
	// latest (nanoseconds since 1970). nextStep is empty at the end.
	Tombstones(
		ctx context.Context, p ring.Partition, latest int64, after store.Key, limit int,
	) (leaves []merkle.Leaf, next store.Key, err error)
	// Confirm reports which leaves match the records on disk.
	Confirm(ctx context.Context, p ring.Partition, leaves []merkle.Leaf) (equal []bool, err error)
	// DropAll deletes the records that still have these leaves.
	DropAll(ctx context.Context, p ring.Partition, known []merkle.Leaf) (dropped int, err error)
	// Retired returns entries of retired actors in vectors with more than most entries. nextStep is
	// empty at the end.
	Retired(
		ctx context.Context, p ring.Partition, most int, after store.Key, limit int,
	) (found []storage.Retired, next store.Key, err error)
	// ConfirmRetired returns those of the given entries that are also retired in the records on
	// disk.
	ConfirmRetired(ctx context.Context, p ring.Partition, asked []storage.Retired) (agreed []storage.Retired, err error)
	// Prune removes the entries from the vectors that still have them.
	Prune(ctx context.Context, p ring.Partition, known []storage.Retired) (pruned int, err error)
	// HintsHeld returns the number of hints for all owners.
	HintsHeld() int
	// Trees describes all trees with keys in the partitions for which owned is true.
	Trees(owned func(ring.Partition) bool) []admin.TreeStat
}

// Peers sends requests to other nodes. at identifies the version of the layout for the step.
type Peers interface {
	Confirm(
		ctx context.Context, at transition.Stamp, peer store.NodeID, p ring.Partition, leaves []merkle.Leaf,
	) (equal []bool, err error)
	ConfirmRetired(
		ctx context.Context, at transition.Stamp, peer store.NodeID, p ring.Partition, asked []storage.Retired,
	) (agreed []storage.Retired, err error)
	Ready(ctx context.Context, at transition.Stamp, peer store.NodeID) (waitsFor string, err error)
	Drop(
		ctx context.Context, at transition.Stamp, peer store.NodeID, p ring.Partition, leaves []merkle.Leaf,
	) (dropped int, err error)
	Prune(
		ctx context.Context, at transition.Stamp, peer store.NodeID, p ring.Partition, known []storage.Retired,
	) (pruned int, err error)
}

// A Placement knows the layouts of the cluster and the requests that use them.
type Placement interface {
	Now() transition.History
	JoinsEnded(ctx context.Context, v transition.Version) error
}

// A Keeper changes the history of layouts and writes it to disk first.
type Keeper interface {
	Change(ctx context.Context, change func(transition.History) (transition.History, error)) (transition.History, error)
}

// Options of a [Reaper].
type Options struct {
	Self      store.NodeID // this node; required
	Placement Placement    // required
	Keeper    Keeper       // required
	Local     Local        // required
	Peers     Peers        // required
	Rand      store.Rand   // randomizes the times of rounds; required
	// Interval is the pause between two searches for tombstones, plus up to a quarter. 0: this
	// node does not search, but helps others.
	Interval time.Duration
	// Grace is the age at which a tombstone may be collected; default 0. It is not needed for
	// correctness. It gives sessions of clients more time: they get an error when a key that they
	// have seen is gone.
	Grace time.Duration
	Clock clock.Clock // decides the age; default clock.System
	// how often members are asked whether they are ready; whether a sweep has settled is checked
	// four times as often; default 1s
	Poll    time.Duration
	Page    int // leaves in one request; default 256, at most 1024
	KeysMax int // most tombstones in one round; default 65536
	// Admit waits until the next page may go on without slowing down clients, or returns the error
	// of ctx; default: no wait.
	Admit  func(ctx context.Context, sizeBytes int) error
	Logger *slog.Logger // default discards
}

func (o Options) withDefaults() Options {
	o.Poll = cmp.Or(o.Poll, time.Second)
	o.Clock = cmp.Or[clock.Clock](o.Clock, clock.System)
	o.Admit = option.Admit(o.Admit)
	o.Page = cmp.Or(o.Page, 256)
	o.KeysMax = cmp.Or(o.KeysMax, 1<<16)

	o.Logger = option.Logger(o.Logger)
	return o
}

func (o Options) validate() error {
	v := option.Validator{Mechanism: "reap"}
	v.RejectIf(o.Self == "" || o.Placement == nil || o.Keeper == nil || o.Local == nil || o.Peers == nil,
		"want Self, Placement, Keeper, Local and Peers")
	v.RejectIf(o.Rand == nil, "no Rand")
	v.RejectIf(o.Interval < 0 || o.Grace < 0 || o.Poll < 0, "want no negative durations")
	v.RejectIf(o.Page < 1 || o.Page > LeavesMax || o.KeysMax < 1, "want Page from 1 to LeavesMax, and KeysMax above 0")
	return v.Err()
}
