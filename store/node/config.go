package node

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/admission"
	"cartwheel/store/clock"
	"cartwheel/store/internal/option"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/transport"
)

// Config has the options of a node. N must be the same on every node. So must Members and
// Partitions when a cluster starts for the first time.
type Config struct {
	ID      store.NodeID // required
	Process uint64       // random for each start; detects a second process with this ID
	// host:port at which others reach this node; default its address in Members
	Address string
	// Members are all members of a new cluster, this node included. A layout on the disk takes
	// precedence. Without Members the node asks Seeds and waits until an operator gives it a role.
	Members []store.Member
	// ClusterName sets a cluster apart from others with the same Members. A restored cluster needs
	// one. A node with a name neither joins another cluster nor serves a disk of one.
	ClusterName string
	// host:port of some nodes of the cluster; default none: the node waits to be contacted
	Seeds      []string
	Partitions int // default ring.DefaultPartitions
	N          int // owners of a key; default ring.DefaultReplicas
	// default of R: replicas that must answer a get; default 2, or N if that is less
	R int
	// default of W: replicas that must store a put; default 2, or N if that is less
	W int
	// default options for some keys, the same on every node; default none
	Buckets store.Buckets

	// default for writes if neither the request nor its bucket sets it; default all
	Durability store.Durability
	// how long a buffered write waits for its sync; default 100ms
	FlushAfter time.Duration
	// ObjectBuffer allows writes with DurabilityNone. It is meant for experiments: a power failure
	// loses acknowledged writes.
	ObjectBuffer bool

	Dir   string                      // directory of the data; required
	FS    vfs.FS                      // default the operating system's
	Disk  func(storage.KV) storage.KV // wraps each database; default none
	Clock clock.Clock                 // timestamps and expiry; default clock.System
	Now   func() time.Duration        // monotonic time since any fixed moment; required
	Rand  store.Rand                  // its seed must be unique to this process; required
	// Peers returns the connection to a node, always the same for one address, or nil if there is
	// no such node; required. It must not block. The member has no id if it is a seed.
	Peers func(store.Member) Connection

	ReplicaTimeout time.Duration // limit for a call to a replica; default 1s
	// limit for a write that another node coordinates; default twice ReplicaTimeout
	ForwardTimeout time.Duration
	// after this time without an answer a fallback replaces an owner; default a quarter of
	// ReplicaTimeout
	FallbackAfter time.Duration
	// how long a get waits for further answers after its reply, to repair; default a tenth of
	// ReplicaTimeout
	StragglerWait time.Duration
	ProbeInterval time.Duration // between probes of a peer that is down; default 500ms
	HintInterval  time.Duration // between rounds of hint delivery; default 500ms
	// between rounds of anti-entropy; default 2s; negative: none, so that only hints and reads
	// repair
	RepairInterval time.Duration
	// between checks of the node's hash trees; default a week
	CheckInterval  time.Duration
	GossipInterval time.Duration // between rounds of gossip; default 1s
	// between searches for records that other nodes own now; default 5s
	DropInterval time.Duration
	// TombstoneInterval is the time between two searches for tombstones to delete (see package
	// reap); 0: never
	TombstoneInterval time.Duration
	// age at which a tombstone may be deleted, by the nodes' clocks; default 0
	TombstoneGrace time.Duration
	InFlight       int // requests that the node coordinates at the same time; default 1024

	Memory *admission.Memory // refuses work on large data while memory is short; default no limit

	// AdmissionTarget limits the 99th percentile of the latency of client reads and writes on this
	// node's disk. Above it, background work slows down; default 50ms (paper, section 6.5);
	// negative: background work never slows down.
	AdmissionTarget time.Duration
	// AdmissionNow is Now for admission control, which reads it under a mutex; default Now. Set it
	// if Now may block, as in a simulation that pauses the node.
	AdmissionNow func() time.Duration

	// most bytes a second that this node copies or hands over when the layout changes; default 32
	// MiB
	TransferRateBytes int
	// most keys that background work sends, reads or restores at once, up to 256; default 64 to
	// 1024, by the kind of work
	BatchKeys        int
	BatchBytes       int    // size at which a batch of copied or restored records is full; default 1 MiB
	HintRateBytes    int    // most bytes a second of hints to one owner; default 10 MiB
	HintSizeBytesMax uint64 // limit for all hints, half of it for one owner; default 1 GiB

	// MemtableSizeBytes and CacheSizeBytes apply to each of the node's two databases, see
	// [storage.PebbleOptions]; default 16 MiB.
	MemtableSizeBytes, CacheSizeBytes int
	ShareSyncs                        bool                // see [storage.PebbleOptions]
	NoTableStats                      bool                // see [storage.PebbleOptions]
	GroupCommit                       time.Duration       // see [storage.PebbleOptions]; default 0
	Pause                             func(time.Duration) // see [storage.PebbleOptions]
	Yield                             func(place int)     // see [storage.Options]

	// Protocol has the versions of the protocol between nodes that this node speaks; default
	// transport.CurrentProtocol.
	Protocol transport.Protocol
	// OnMembers is called at the start and when members or their addresses may have changed. Its
	// argument has all nodes that this node may have to reach. It must not block. Default none.
	OnMembers func([]store.Member)
	// OnDrain is called when draining starts and when it is undone. It must not block. Default
	// none.
	OnDrain func(draining bool)
	// OnDamage is called when files of the node turn out to be damaged. Close the node and open it
	// again soon: this removes them, and the other owners restore what they held. It must not
	// block. Default none.
	OnDamage func()

	Logger *slog.Logger // default discards
}

// A Connection carries calls to one node.
type Connection = grpc.ClientConnInterface

func (c Config) withDefaults() Config {
	c.ReplicaTimeout = cmp.Or(c.ReplicaTimeout, time.Second)
	c.AdmissionTarget = cmp.Or(c.AdmissionTarget, 50*time.Millisecond)
	c.ForwardTimeout = cmp.Or(c.ForwardTimeout, 2*c.ReplicaTimeout)
	c.FallbackAfter = cmp.Or(c.FallbackAfter, c.ReplicaTimeout/4)
	c.StragglerWait = cmp.Or(c.StragglerWait, c.ReplicaTimeout/10)

	c.N = cmp.Or(c.N, ring.DefaultReplicas)
	c.Protocol = cmp.Or(c.Protocol, transport.CurrentProtocol)
	c.Clock = cmp.Or[clock.Clock](c.Clock, clock.System)
	c.Logger = option.Logger(c.Logger).With("node", string(c.ID))

	if c.OnMembers == nil {
		c.OnMembers = func([]store.Member) {}
	}
	if c.OnDrain == nil {
		c.OnDrain = func(bool) {}
	}
	if c.AdmissionNow == nil {
		c.AdmissionNow = c.Now
	}
	return c
}

// validate checks the options that no other package checks.
func (c Config) validate() error {
	var errs []error
	if c.Now == nil || c.Rand == nil || c.Peers == nil {
		errs = append(errs, fmt.Errorf("now, rand and peers are required: %w", store.ErrInvalid))
	}
	if c.ID == "" {
		errs = append(errs, fmt.Errorf("a node without a name: %w", store.ErrInvalid))
	}

	if self, ok := c.selfMember(); len(c.Members) > 0 && !ok {
		errs = append(errs, fmt.Errorf("node %q is not among the members: %w", c.ID, store.ErrInvalid))
	} else if ok && c.Address != "" && c.Address != self.Address {
		errs = append(errs, fmt.Errorf("node %q is at %s among the members, and itself says %s: %w",
			c.ID, self.Address, c.Address, store.ErrInvalid))
	}
	return errors.Join(errs...)
}

// selfMember returns this node's entry in Members.
func (c Config) selfMember() (store.Member, bool) {
	i := slices.IndexFunc(c.Members, func(m store.Member) bool { return m.ID == c.ID })
	if i < 0 {
		return store.Member{ID: c.ID, Address: c.Address}, false
	}
	return c.Members[i], true
}

// initialHistory returns the first history of a node with a new disk.
func (c Config) initialHistory() (transition.History, error) {
	if len(c.Members) == 0 {
		return transition.History{}, nil
	}
	l, err := ring.New(ring.Options{Members: c.Members, Partitions: c.Partitions, Replicas: c.N})
	if err != nil {
		return transition.History{}, err
	}
	return transition.NewNamed(c.ClusterName, l), nil
}
