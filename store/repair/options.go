package repair

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/internal/option"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// Local is the storage of this node.
type Local interface {
	// TreeRoots returns the roots of all trees with keys in the partitions for which owned is
	// true, ordered by partition.
	TreeRoots(owned func(ring.Partition) bool) []merkle.Root
	WalkLocal
	// CheckTrees compares the trees with the records and corrects them.
	CheckTrees(ctx context.Context) (admin.TreeCheck, error)
	// Record returns the node's own record of a key.
	Record(ctx context.Context, p ring.Partition, key store.Key) (version.Set, error)
	// Merge merges a set into the node's own record (hintFor is empty here). If the record does
	// not change, Merge corrects a wrong leaf.
	Merge(
		ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, s version.Set,
	) (changed bool, err error)
}

// A Restorer is a Local that keeps damaged records in quarantine until all other owners have
// restored them.
type Restorer interface {
	// Restore records that another owner's copy of a key was merged here, and returns the node's
	// own record. A damaged record is readable again once this was done for all owners.
	Restore(
		ctx context.Context, p ring.Partition, key store.Key, from store.NodeID, owners []store.NodeID,
	) (version.Set, error)
}

// A QuarantineLister is a Local that lists its damaged records.
type QuarantineLister interface {
	Unreadable() []storage.Unreadable
}

// Peers sends requests to other nodes.
type Peers interface {
	// TreeRoots sends the sum of this node's roots of the shared partitions. If the other node's
	// sum differs, it returns its roots in the order of Local.TreeRoots.
	TreeRoots(ctx context.Context, from store.NodeID, sum merkle.Sum) (equal bool, roots []merkle.Root, err error)
	WalkPeers
	// Get returns what a node knows about a key.
	Get(ctx context.Context, at transition.Stamp, from store.NodeID, key store.Key) (version.Set, error)
	// Merge returns when the node has merged the set into its own record (hintFor is empty here)
	// and has the result on disk. The set may be empty; the node then only corrects a wrong leaf.
	Merge(
		ctx context.Context, at transition.Stamp, to store.NodeID, key store.Key, hintFor store.NodeID, s version.Set,
	) error
}

// A Detector knows which nodes are up.
type Detector interface {
	Up(n store.NodeID) bool
}

// A Placement knows the layouts of the cluster.
type Placement interface {
	Now() transition.History
	// Write begins a write and returns the layouts to use. Changes of the layout wait until end is
	// called.
	Write() (h transition.History, end func())
}

// PagesPerRound limits the default of Options.Keys.
const PagesPerRound = 16

// Options of anti-entropy.
type Options struct {
	Self      store.NodeID         // this node; required
	Placement Placement            // knows the owners; required
	Local     Local                // required
	Peers     Peers                // required
	Detector  Detector             // required
	Rand      store.Rand           // chooses the order of peers and the times of rounds; required
	Now       func() time.Duration // a monotonic clock, for LastClean; required
	Interval  time.Duration        // between rounds; default 2s
	Timeout   time.Duration        // limit for one request; default 1s
	Page      int                  // leaves in one request; default 1024
	// most keys repaired in one round; the next round with the peer continues; default 1024, or
	// PagesPerRound pages if that is less
	Keys   int
	Logger *slog.Logger // default discards

	// Copy copies in batches what this node lacks of a partition that the peer has. It is used
	// where much is missing, as on a new disk; default: keys are always repaired one by one.
	Copy func(ctx context.Context, p ring.Partition, from store.NodeID) error

	// Admit waits until work on sizeBytes bytes may go on without slowing down clients, or returns
	// the error of ctx; default: no wait.
	Admit func(ctx context.Context, sizeBytes int) error

	// between checks of the node's own trees; default a week
	CheckInterval time.Duration
}

func (o Options) withDefaults() Options {
	o.Interval = cmp.Or(o.Interval, 2*time.Second)
	o.Timeout = cmp.Or(o.Timeout, time.Second)
	o.Page = cmp.Or(o.Page, 1024)
	o.Keys = cmp.Or(o.Keys, min(1024, PagesPerRound*o.Page))
	o.CheckInterval = cmp.Or(o.CheckInterval, 7*24*time.Hour)

	o.Admit = option.Admit(o.Admit)
	o.Logger = option.Logger(o.Logger)
	return o
}

func (o Options) validate() error {
	v := option.Validator{Mechanism: "anti-entropy"}
	v.RejectIf(o.Placement == nil, "no Placement")
	v.RejectIf(o.Local == nil, "no Local")
	v.RejectIf(o.Peers == nil, "no Peers")
	v.RejectIf(o.Detector == nil, "no Detector")
	v.RejectIf(o.Rand == nil, "no Rand")
	v.RejectIf(o.Now == nil, "no Now")
	v.RejectIf(o.Interval < 0 || o.Timeout < 0 || o.CheckInterval < 0, "want no negative durations")
	v.RejectIf(o.Page < 1 || o.Keys < 1, "want Page and Keys of at least 1")
	return v.Err()
}
