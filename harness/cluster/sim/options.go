package sim

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/grpc"

	"cartwheel/harness/cluster/sim/disk"
	"cartwheel/harness/cluster/sim/wire"
	"cartwheel/store"
	"cartwheel/store/clock"
	"cartwheel/store/storage"
)

// Port is in every node's address. Nothing listens there: see [Cluster.Conn].
const Port = 7070

// Worlds that a cluster may be, by its options.
const (
	World     = "sim"      // replays to the byte
	WorldGRPC = "sim-grpc" // with Options.GRPC
	WorldTies = "sim-ties" // with Wire.Round: things happen at once, so it does not replay
)

// Options describe a simulated cluster. Open is required.
type Options struct {
	Nodes int             // named n1, n2, ...; default 5
	Seed  uint64          // of everything random
	Open  Open            // makes a node
	Watch func(Open) Open // gets between nodes and their world; default: nothing does
	Wire  wire.Options    // the network; its Seed is not used
	// real gRPC over simulated sockets, rather than calls at gRPC's seams; slower
	GRPC        bool
	Secure      bool         // with GRPC: TLS, and only client -1 is an operator
	Disk        disk.Options // every node's disk; its Seed and Name are not used
	LogLevel    slog.Level   // of the nodes; default slog.LevelInfo
	LogBytesMax int          // kept of each node's log, the newest; default 1 MiB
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
		errs = append(errs, errors.New("nothing opens the nodes"))
	}
	if o.Nodes < 1 {
		errs = append(errs, fmt.Errorf("%d nodes", o.Nodes))
	}
	return errors.Join(errs...)
}

// Open starts one life of a node. It may take (virtual) time.
type Open func(Seams) (Process, error)

// A Process is one life of a node.
type Process interface {
	// Register adds the node's services. It is called once, before anybody can call them.
	Register(grpc.ServiceRegistrar)
	// Close ends the node and returns when all of its goroutines have. It is called also
	// after a kill, when every seam fails.
	Close() error
}

// Seams are everything that a node gets from its world.
type Seams struct {
	ID      store.NodeID
	Address string // where others reach it
	// all nodes that the cluster begins with, in order; none on a machine that was added or wiped
	Members []store.Member
	// whom such a machine may ask for the cluster
	Seeds []store.Member
	Dir   string                      // for its files, on FS
	FS    vfs.FS                      // its disk
	Disk  func(storage.KV) storage.KV // makes an engine take time and fail
	Clock clock.Clock                 // wall time, skewed when a fault says so
	Now   func() time.Duration        // monotonic time since the cluster was made
	Rand  store.Rand                  // of this life alone
	// connections of this life by address, always the same one; nil: no such node
	Peers  func(store.Member) grpc.ClientConnInterface
	Logger *slog.Logger
	// Again asks for another life of the process, in ten seconds. It returns at once.
	Again func()

	// For those who watch the node:
	Harm func() disk.Harm // what faults have done to its disk
	Over <-chan struct{}  // closed when the life begins to end
	// what the node tells its process, as in node.Config; optional
	OnDrain   func(draining bool)
	OnMembers func([]store.Member)
}
