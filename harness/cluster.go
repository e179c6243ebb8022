package harness

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"
)

// A Cluster runs the nodes of a store. Its methods are safe for concurrent use unless documented
// otherwise. Optional capabilities, such as [Pauser], are separate interfaces.
type Cluster interface {
	// World names the backend: "docker", "k8s", "ssh", "sim" or a name that begins with "sim-", or
	// "elsewhere" for nodes that the harness connects to but does not control.
	World() string
	// Nodes lists the nodes in a fixed order.
	Nodes() []NodeID
	// Address returns the host:port at which clients reach the node. It is valid after Start.
	Address(n NodeID) string
	// Start creates all nodes and returns once their processes run. After an error nothing is left
	// behind.
	Start(ctx context.Context) error
	// Stop removes everything that Start created. It is idempotent.
	Stop(ctx context.Context) error
}

// ErrValueSize reports that a store accepts small values, but none of the run's size.
var ErrValueSize = errors.New("the store refuses values of this size")

// ErrEnded reports that a node should be serving, but its process has exited permanently.
var ErrEnded = errors.New("the store ended")

// ErrSetup reports that a store's setup command has failed and will not be retried.
var ErrSetup = errors.New("a once command failed")

// ErrLogin reports that a node refused a client's credentials, or that the two disagree about TLS.
// A run does not wait for such a node to start serving.
var ErrLogin = errors.New("login refused")

// A Link is one direction of the network between two nodes. A blocked link drops the packets that
// From sends to To.
type Link struct {
	From NodeID `json:"from"`
	To   NodeID `json:"to"`
}

// OfClients reports whether one end of the link is [Clients].
func (l Link) OfClients() bool { return l.From == Clients || l.To == Clients }

// Clients is an end of a [Link] that stands for all clients, wherever they run. The other end is a
// node.
const Clients NodeID = "clients"

// A Partitioner can partition the network by blocking links, including those from and to [Clients].
// Each block belongs to a fault. Faults may overlap: a link is open when no fault blocks it.
type Partitioner interface {
	// Cut drops all packets on the links from now on. On each node, all its links are blocked in
	// one step.
	Cut(ctx context.Context, fault string, links []Link) error
	// Mend heals the partition of one fault. An unknown fault is not an error.
	Mend(ctx context.Context, fault string) error
	// Dropped counts the packets that the fault has dropped, by link. Call it before Mend.
	Dropped(ctx context.Context, fault string) (map[Link]uint64, error)
	// Probe sends a packet over each link and reports which arrived. It omits the links of a dead
	// node whose network ended with its process, because they cannot be tested.
	Probe(ctx context.Context, links []Link) (map[Link]bool, error)
}

// A Refuser is a cluster that cannot inject some kinds of fault although it has their methods.
type Refuser interface {
	// Refuses returns why the cluster cannot inject faults of this kind (see [Fault]), or nil.
	Refuses(kind string) error
}

// A Pauser can freeze a node's process without ending it. Pause and Resume are idempotent.
type Pauser interface {
	Pause(ctx context.Context, n NodeID) error
	Resume(ctx context.Context, n NodeID) error
	Paused(ctx context.Context, n NodeID) (bool, error)
}

// A Killer can crash a node's process and restart it on the same disk. The node keeps its address,
// its disk and its network faults. A pause ends with the process. Calls for the same node must not
// overlap.
type Killer interface {
	// Kill ends the process immediately (SIGKILL) and returns when it is gone. In simulation this
	// is a power loss: unsynced data is lost, too. Killing a dead node is not an error.
	Kill(ctx context.Context, n NodeID) error
	// Terminate asks the process to shut down (SIGTERM) and returns when it has exited. If it does
	// not exit in time, Terminate returns an error and the process keeps running. Terminating a
	// paused node is an error; terminating a dead one is not.
	Terminate(ctx context.Context, n NodeID) error
	// Restart starts a new process on the node's disk. The node may not be serving yet when Restart
	// returns. Restarting a running node is not an error.
	Restart(ctx context.Context, n NodeID) error
	// Alive reports whether the node has a process, paused or not.
	Alive(ctx context.Context, n NodeID) (bool, error)
}

// A Shaper can degrade links without blocking them (traffic shaping). Each shaping belongs to a
// fault. Shapings may overlap, and then apply independently. A blocked link carries no packets,
// whatever its shapings.
type Shaper interface {
	// Shapes lists the effects that the cluster supports, as Shape constants.
	Shapes() []string
	// Shape degrades the links from now on, replacing any earlier shaping of the same fault. If the
	// shape is not [Shape.Valid] or not supported, it returns an error and changes nothing.
	Shape(ctx context.Context, fault string, links []Link, s Shape) error
	// Unshape removes the shaping of one fault. An unknown fault is not an error.
	Unshape(ctx context.Context, fault string) error
	// Shaped counts the packets that the fault has changed or delayed. The result has an entry for
	// each link of the fault, even if it is 0. Call it before Unshape. An unknown fault is an
	// error.
	Shaped(ctx context.Context, fault string) (map[Link]uint64, error)
}

// A ClockSkewer can skew a node's wall clock. Timers and other clocks are not affected. The skew
// persists when the process restarts.
type ClockSkewer interface {
	// Skew sets the clock's skew from now on. The zero Skew corrects the clock. An invalid one (see
	// [Skew.Valid]) is an error.
	Skew(ctx context.Context, n NodeID, s Skew) error
	// Offset measures how far the node's clock is ahead of the harness's, or behind if negative.
	// It is accurate to a tenth of a second or better.
	Offset(ctx context.Context, n NodeID) (time.Duration, error)
}

// A DiskFaulter can inject disk faults: latency, I/O errors and corruption.
type DiskFaulter interface {
	// DiskFaults lists the disk faults that the cluster supports, as Disk constants.
	DiskFaults() []string
	// InjectDiskFault injects a disk fault, replacing the node's earlier one. If the fault is not
	// [DiskFault.Valid] or not supported, it returns an error and changes nothing. To corrupt
	// files, the node must be dead and have such files.
	InjectDiskFault(ctx context.Context, n NodeID, f DiskFault) error
	// HealDiskFault heals the fault, if there is one. A process that has stopped using its disk may
	// need a restart. Corrupted files are restored unless they have changed since; the node must be
	// dead for that.
	HealDiskFault(ctx context.Context, n NodeID) error
	// DiskFaultHits counts the operations that the current fault has hit, or the files that it has
	// damaged. Without a fault it is 0.
	DiskFaultHits(ctx context.Context, n NodeID) (uint64, error)
}

// A LogFetcher can return everything that a node has logged since it was created.
type LogFetcher interface {
	Logs(ctx context.Context, n NodeID, w io.Writer) error
}

// CaptureExt is the extension of files that a [Capturer] writes.
const CaptureExt = ".pcap"

// A Capturer can record the packets that a node receives and sends.
type Capturer interface {
	// Captures reports whether it records packets in this run.
	Captures() bool
	// Capture stops recording a node's packets and writes them in libpcap's format.
	Capture(ctx context.Context, n NodeID, w io.Writer) error
}

// FixedBackend is the name of the backend whose nodes already run at given addresses.
const FixedBackend = "elsewhere"

// Simulated reports whether a backend (see [Cluster]) is a deterministic simulation. There time is
// virtual, and only faults cause delays.
func Simulated(world string) bool { return world == "sim" || strings.HasPrefix(world, "sim-") }
