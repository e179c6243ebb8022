package storage

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
	"cartwheel/store/clock"
	"cartwheel/store/internal/option"
)

// Options of a replica.
type Options struct {
	FS   vfs.FS       // default the operating system's
	Dir  string       // holds data/ and hints/, created if missing; required
	Self store.NodeID // the node's id, used to choose its node number; may be empty
	// chooses the node number; required. The seed must be unique to this process
	Rand   store.Rand
	Clock  clock.Clock  // timestamps of versions; default clock.System
	Logger *slog.Logger // default discards
	Wrap   func(KV) KV  // wraps each of the two databases; default none

	// HasPeers says that the caller refills [Replica.Lost] from other owners. Without it, a backup or
	// a snapshot is the best copy that there is, and all reads may use it.
	HasPeers bool

	Expiry ClusterClock // decides when values expire; default Clock

	// MemtableSizeBytes and CacheSizeBytes apply to each of the two databases, see
	// [PebbleOptions]. The data also has a cache of recent writes, with a quarter of
	// CacheSizeBytes in addition.
	MemtableSizeBytes, CacheSizeBytes int
	ShareSyncs                        bool                // see [PebbleOptions]
	NoTableStats                      bool                // see [PebbleOptions]
	GroupCommit                       time.Duration       // see [PebbleOptions]
	Pause                             func(time.Duration) // see [PebbleOptions]

	// Yield lets other goroutines run. Each writer that shares a sync calls it with its place in
	// the group: the first (0) before it commits, the others when they wake. A simulation uses it
	// to put them in an order. Default: runtime.Gosched for the first.
	Yield func(place int)

	// limit for all stored hints; larger hints are refused; default 1 GiB
	HintSizeBytesMax uint64
	// limit for the hints of one owner; default half of HintSizeBytesMax
	HintTargetSizeBytesMax uint64

	// how long a buffered write waits for its sync; default 100ms
	FlushAfter time.Duration
	// most records that background work reads or restores at once; default 1024, and 256 restored
	PageKeys   int
	BatchBytes int // size at which a batch of restored records is full; default 1 MiB

	// Admit waits until background work on sizeBytes bytes may go on, or returns the error of ctx;
	// default: no wait.
	Admit func(ctx context.Context, sizeBytes int) error
	// CheckMemory is called with the size of a record that has been read or has arrived. Its
	// error fails the operation, which then has no effect; default none.
	CheckMemory func(sizeBytes int) error
	// OnStall is called when an engine starts and stops holding up writes. It must not block or
	// use the replica; default none.
	OnStall func(begins bool)
	// OnDamage is called when a table on disk turns out to be damaged. The next Open removes it. It
	// must not block; default none.
	OnDamage func()
	// OnChange is called after each write that may have changed a record or stored a hint; default
	// none.
	OnChange func()
}

func (o Options) withDefaults() Options {
	if o.PageKeys <= 0 {
		o.PageKeys = 1024
	}
	if o.BatchBytes <= 0 {
		o.BatchBytes = restoreBatchBytesMax
	}

	o.FS = cmp.Or(o.FS, vfs.Default)
	o.Clock = cmp.Or[clock.Clock](o.Clock, clock.System)
	o.Expiry = cmp.Or[ClusterClock](o.Expiry, localClock{o.Clock})
	o.HintSizeBytesMax = cmp.Or(o.HintSizeBytesMax, 1<<30)
	o.HintTargetSizeBytesMax = cmp.Or(o.HintTargetSizeBytesMax, o.HintSizeBytesMax/2)
	o.FlushAfter = cmp.Or(o.FlushAfter, 100*time.Millisecond)

	o.Admit = option.Admit(o.Admit)
	o.Logger = option.Logger(o.Logger)
	if o.OnStall == nil {
		o.OnStall = func(bool) {}
	}
	if o.OnDamage == nil {
		o.OnDamage = func() {}
	}
	if o.OnChange == nil {
		o.OnChange = func() {}
	}
	if o.CheckMemory == nil {
		o.CheckMemory = func(int) error { return nil }
	}
	if o.Wrap == nil {
		o.Wrap = func(kv KV) KV { return kv }
	}
	return o
}

func (o Options) validate() error {
	v := option.Validator{Mechanism: "storage"}
	v.RejectIf(o.Dir == "", "no directory")
	v.RejectIf(o.Rand == nil, "no Rand")
	return v.Err()
}
