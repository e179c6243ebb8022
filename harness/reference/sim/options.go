package sim

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/grpc"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim/disk"
	"cartwheel/harness/reference/sim/wire"
	"cartwheel/store"
	"cartwheel/store/clock"
	"cartwheel/store/storage"
)

// Port is the port in every node's address. No real socket listens on it: see [Cluster.Conn].
const Port = 7070

// Names of the simulation's backends, as returned by [Cluster.World].
const (
	Backend     = "sim"      // the default; deterministic
	BackendGRPC = "sim-grpc" // with Options.GRPC
	BackendTies = "sim-ties" // with Wire.Round: events coincide, so it is not deterministic
)

// Options describe a simulated cluster. Open is required.
type Options struct {
	Nodes int             // named n1, n2, ...; default 5
	Seed  uint64          // determines all random choices
	Open  Open            // starts a node's process
	Watch func(Open) Open // wraps Open, to observe the nodes; optional
	// Extend wraps the cluster that [Run] gives to the runner; optional.
	Extend func(*Cluster) harness.Cluster
	Wire   wire.Options // the network; its Seed is not used
	// GRPC runs real gRPC over simulated sockets, instead of intercepting calls. It is slower.
	GRPC        bool
	Secure      bool         // with GRPC: use TLS, with client -1 as the operator
	Disk        disk.Options // every node's disk; its Seed and Name are not used
	LogLevel    slog.Level   // of the nodes; default slog.LevelInfo
	LogBytesMax int          // log bytes kept per node; default 1 MiB
}

func (o Options) withDefaults() Options {
	if o.Nodes == 0 {
		o.Nodes = 5
	}
	if o.Watch != nil && o.Open != nil {
		o.Open = o.Watch(o.Open)
	}
	if o.LogBytesMax == 0 {
		o.LogBytesMax = 1 << 20
	}
	return o
}

func (o Options) validate() error {
	var errs []error
	if o.Open == nil {
		errs = append(errs, errors.New("no function to open the nodes: set Options.Open"))
	}
	if o.Nodes < 1 {
		errs = append(errs, fmt.Errorf("%d nodes", o.Nodes))
	}
	return errors.Join(errs...)
}

// Open starts a process of a node. It may take virtual time.
type Open func(NodeEnv) (Process, error)

// A Process is a running node, from its start until it is stopped or killed.
type Process interface {
	// Register adds the node's services. It is called once, before any call arrives.
	Register(grpc.ServiceRegistrar)
	// Close stops the node and waits for all of its goroutines. It is also called after a kill,
	// when all disk and network operations fail.
	Close() error
}

// A NodeEnv is the simulated environment of a node: its identity, disk, clock, randomness and
// network.
type NodeEnv struct {
	ID      store.NodeID
	Address string // where other nodes reach it
	// ClusterName is empty until the cluster is restored as a whole.
	ClusterName string
	// Members are the cluster's initial nodes, in order. It is empty on a machine that was added
	// or wiped.
	Members []store.Member
	// Seeds are the nodes that an added or wiped machine can contact to join.
	Seeds []store.Member
	Dir   string                      // data directory on FS
	FS    vfs.FS                      // the node's disk
	Disk  func(storage.KV) storage.KV // adds latency and faults to an engine
	Clock clock.Clock                 // wall clock, which faults can skew
	Now   func() time.Duration        // monotonic time since the cluster was made
	Rand  store.Rand                  // random source, seeded for this process
	// Peers returns the process's connection to a member's address, the same one on every call. It
	// returns nil if the address is unknown.
	Peers  func(store.Member) grpc.ClientConnInterface
	Logger *slog.Logger
	// RequestRestart asks for the process to be restarted in ten seconds. It does not block.
	RequestRestart func()
	// AwaitResume blocks while the process is paused, as Disk and the calls of Peers do by
	// themselves. The caller must hold no mutex.
	AwaitResume func()

	// For observers such as package monitor:
	DiskCondition func() disk.Condition // the worst that faults have done to the disk
	Corrupted     func() bool           // a fault has corrupted bytes of the disk, and not only replaced files
	Stopping      <-chan struct{}       // closed when the process begins to shut down
	// LastPaused returns the latest time of Now at which the node was paused, or 0 if it never was.
	LastPaused func() time.Duration
	// Optional callbacks from the node, as in node.Config.
	OnDrain   func(draining bool)
	OnMembers func([]store.Member)
}
