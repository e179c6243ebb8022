package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"cartwheel/store"
	"cartwheel/store/admission"
	"cartwheel/store/clock"
	"cartwheel/store/internal/option"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// Local is this node's storage. Data stored by Put and Merge is durable when they return, unless
// the write is Buffered. Calls may block, and return when the context is cancelled.
type Local interface {
	// Get returns this node's state of a key, merged with the hints that it holds for the key.
	Get(ctx context.Context, p ring.Partition, key store.Key) (version.Set, error)
	// Recall is like Get but includes the entries pruned from the version vector, which a
	// session's floor may refer to.
	Recall(ctx context.Context, p ring.Partition, key store.Key) (version.Set, error)
	// Put creates a new version in this node's own record, or in the hint for an owner, and
	// returns the node's resulting state of the key. It calls w.Made once, before the version is
	// on disk, so that the caller can replicate it. Nothing was written if the error occurred
	// before that call or is not a *storage.WriteError.
	Put(
		ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, w storage.Write,
	) (version.Set, error)
	// Merge joins a state into this node's own record, or into the hint for an owner.
	Merge(
		ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, s version.Set,
	) (changed bool, err error)
}

// Peers calls other nodes. An error that wraps store.ErrDown means that nothing was sent. Get and
// Merge receive a context with a deadline, and the layout version that the request started with. A
// replica that knows this version to be obsolete returns store.ErrWrongRing.
type Peers interface {
	// Get returns the node's state of a key, merged with the hints that it holds for the key.
	Get(ctx context.Context, at transition.Stamp, to store.NodeID, key store.Key) (version.Set, error)
	// Recall is like Get but includes the entries pruned from the version vector.
	Recall(ctx context.Context, at transition.Stamp, to store.NodeID, key store.Key) (version.Set, error)
	// Merge joins a state into the node's own record, or into the hint that it holds for
	// an owner. It returns when the result is durable there.
	Merge(
		ctx context.Context, at transition.Stamp, to store.NodeID, key store.Key, hintFor store.NodeID, s version.Set,
	) error
	// Buffer is like Merge but may return before the result is durable.
	Buffer(
		ctx context.Context, at transition.Stamp, to store.NodeID, key store.Key, hintFor store.NodeID, s version.Set,
	) error
	// Forward lets another node coordinate a write (see [Coordinator.Forwarded]). It puts a
	// deadline on the call. After an error, store.Definite reports whether the write certainly had
	// no effect.
	Forward(ctx context.Context, to store.NodeID, w store.Write) (store.WriteResult, error)
}

// A Detector reports which peers this node considers reachable.
type Detector interface {
	Up(n store.NodeID) bool
}

// A Placement provides the layout versions and tracks the requests that use them. A layout change
// waits for the requests that started before it.
type Placement interface {
	Now() transition.History
	Write() (h transition.History, end func())
	Read() (h transition.History, end func())
}

// Options of a coordinator.
type Options struct {
	Self      store.NodeID // this node; required
	Placement Placement    // required
	Replicas  int          // N; a cluster with fewer members has a copy on each; required
	Local     Local        // required
	Peers     Peers        // required
	Detector  Detector     // required
	// lists the keys of a node's own records, local or remote; required by List
	Keys func(
		ctx context.Context, at transition.Stamp, node store.NodeID, want storage.KeyRange,
	) (storage.KeyPage, error)

	// default read quorum; default 2, or N if that is less
	R int
	// default write quorum; default 2, or N if that is less
	W       int
	Buckets store.Buckets // defaults for parts of the key space; default none

	// used if neither the write nor its bucket sets one; default all
	Durability   store.Durability
	ObjectBuffer bool // whether writes may use DurabilityNone

	ReplicaTimeout time.Duration // timeout of one replica call; default 1s
	// time to wait for an owner before asking a fallback node; a late answer still counts; default
	// 250ms
	FallbackAfter time.Duration
	// time that a hedged read waits before it asks the owners it skipped; default 25ms
	HedgeAfter time.Duration
	// time that a get waits after its reply for late answers to use in read repair; default 100ms
	StragglerWait time.Duration
	// limit on concurrent requests, including their background work; further requests are refused;
	// default 1024
	InFlight int
	Memory   *admission.Memory // refuses large values and answers while memory is short; default no limit

	Now    func() time.Duration // monotonic clock for round-trip times; required
	Clock  clock.Clock          // used to expire versions; default clock.System
	Logger *slog.Logger         // default discards
}

func (o Options) withDefaults() Options {
	o.ReplicaTimeout = cmp.Or(o.ReplicaTimeout, time.Second)
	o.FallbackAfter = cmp.Or(o.FallbackAfter, 250*time.Millisecond)
	o.HedgeAfter = cmp.Or(o.HedgeAfter, 25*time.Millisecond)
	o.StragglerWait = cmp.Or(o.StragglerWait, 100*time.Millisecond)
	o.InFlight = cmp.Or(o.InFlight, 1024)

	o.Clock = cmp.Or[clock.Clock](o.Clock, clock.System)
	o.Logger = option.Logger(o.Logger)

	o.R = cmp.Or(o.R, min(2, o.Replicas))
	o.W = cmp.Or(o.W, min(2, o.Replicas))
	o.Durability = cmp.Or(o.Durability, store.DurabilityAll)
	return o
}

func (o Options) validate() error {
	var errs []error
	reject := func(format string, args ...any) {
		errs = append(errs, fmt.Errorf("coordinator: "+format+": %w", append(args, store.ErrInvalid)...))
	}
	if o.Placement == nil || o.Local == nil || o.Peers == nil || o.Detector == nil || o.Now == nil {
		reject("Placement, Local, Peers, Detector and Now are required")
	}
	if o.Self == "" || o.Replicas < 1 {
		reject("self is %q with %d replicas", o.Self, o.Replicas)
	}
	if min(o.R, o.W) < 1 || max(o.R, o.W) > o.Replicas {
		reject("R is %d and W is %d with %d replicas", o.R, o.W, o.Replicas)
	}

	if err := o.Buckets.Validate(o.Replicas); err != nil {
		errs = append(errs, fmt.Errorf("coordinator: %w", err))
	}
	if o.Durability > store.DurabilityNone || o.Durability == store.DurabilityNone && !o.ObjectBuffer {
		reject("durability %d, object buffer %t", o.Durability, o.ObjectBuffer)
	}
	if o.ReplicaTimeout < 0 || o.FallbackAfter < 0 || o.HedgeAfter < 0 || o.StragglerWait < 0 || o.InFlight < 0 {
		reject("negative limits")
	}
	return errors.Join(errs...)
}
