package harness

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"
)

// A Cluster runs the nodes of a store. Methods are safe for concurrent use unless they say
// otherwise. Further abilities, such as [Pauser], are separate interfaces.
type Cluster interface {
	// World says what kind of cluster this is: "docker", "k8s", "sim" or a name that begins with
	// "sim-", or "elsewhere" for nodes that the harness only talks to.
	World() string
	// Nodes lists the nodes in a fixed order.
	// Address is where clients reach the node, as host:port. It is valid after Start.
	Nodes() []NodeID
	// Address is where a client reaches the node, host:port. Valid after Start.
	Address(n NodeID) string
	// Start creates all nodes and returns once their processes run. After an error nothing is left
	// behind.
	Start(ctx context.Context) error
	// Stop removes everything that Start made. It may be called again.
	Stop(ctx context.Context) error
}

// ErrEnded is the error of a node that should serve, but whose process has exited for good.
var ErrEnded = errors.New("the store ended")

// ErrSetup marks a setup command of a store that has failed and is not tried again.
var ErrSetup = errors.New("a once command failed")

// A Link is one direction of the network between two nodes. A cut link loses the packets that From
// sends to To.
type Link struct {
	From NodeID `json:"from"`
	To   NodeID `json:"to"`
}

// OfClients reports whether one end of the link is [Clients].
func (l Link) OfClients() bool { return l.From == Clients || l.To == Clients }

// Clients is an end of a [Link] that stands for all clients, wherever they run. The other end is a
// node.
const Clients NodeID = "clients"

// A Partitioner can cut links, also those from and to [Clients]. Each cut belongs to a fault. Cuts
// may overlap: a link is open when no fault cuts it.
type Partitioner interface {
	// Cut drops all packets on the links from now on. On each node it cuts all links in one step.
	Cut(ctx context.Context, fault string, links []Link) error
	// Mend undoes the cut of one fault. An unknown fault is no error.
	Mend(ctx context.Context, fault string) error
	// Dropped counts the packets that the fault has dropped, by link. Call it before Mend.
	Dropped(ctx context.Context, fault string) (map[Link]uint64, error)
	// Probe sends a packet over each link and reports which arrived. The result leaves out links
	// of a dead node whose network ended with its process, because they cannot be tested.
	Probe(ctx context.Context, links []Link) (map[Link]bool, error)
}

// A Refuser is a cluster that cannot cause some of the faults for which it has methods.
type Refuser interface {
	// Refuses returns why the cluster cannot cause faults of this kind (see [Fault]), or nil.
	Refuses(kind string) error
}

// A Pauser can freeze a node's process: it does nothing, but does not end. Pausing a paused node
// and resuming a running one are no errors.
type Pauser interface {
	Pause(ctx context.Context, n NodeID) error
	Resume(ctx context.Context, n NodeID) error
	Paused(ctx context.Context, n NodeID) (bool, error)
}

// A Killer can end a node's process and start a new one on the same disk. The node keeps its
// address, its disk and its network faults. A pause ends with the process. Do not call it
// concurrently for the same node.
type Killer interface {
	// Kill ends the process at once (SIGKILL) and returns when it is gone. In a simulation it is a
	// loss of power: unsynced data is lost, too. Killing a dead node is no error.
	Kill(ctx context.Context, n NodeID) error
	// Terminate asks the process to end (SIGTERM) and returns when it has ended. If it does not
	// end in time, Terminate returns an error and the process keeps running. A dead node is no
	// error, a paused one is.
	Terminate(ctx context.Context, n NodeID) error
	// Restart starts a new process on the node's disk. The node may not serve yet when it returns.
	// A running node is no error.
	Restart(ctx context.Context, n NodeID) error
	// Alive reports whether the node has a process, paused or not.
	Alive(ctx context.Context, n NodeID) (bool, error)
}

// A Shaper can make links bad without cutting them. Shapings are named by the fault that made them
// and may overlap: each then disturbs the packets of its links by itself. A cut link carries no
// packet, whatever its shapings.
type Shaper interface {
	// Shapes lists the kinds of disturbance that the cluster supports, as Shape constants.
	Shapes() []string
	// Shape disturbs the links from now on, and replaces what it did before for the same fault. If
	// the shape is not [Shape.Valid] or not supported, it returns an error and changes nothing.
	Shape(ctx context.Context, fault string, links []Link, s Shape) error
	// Unshape undoes the disturbance of one fault. An unknown fault is no error.
	Unshape(ctx context.Context, fault string) error
	// Shaped counts the packets that the fault has changed or delayed. The result has an entry for
	// each link of the fault, even if it is 0. Call it before Unshape. An unknown fault is an
	// error.
	Shaped(ctx context.Context, fault string) (map[Link]uint64, error)
}

// A ClockSkewer can make a node's wall clock wrong. It does not affect timers or other clocks. The
// clock stays wrong when the process restarts.
type ClockSkewer interface {
	// Skew sets how wrong the clock is from now on. The zero Skew makes it right. An invalid one
	// (see [Skew.Valid]) is an error.
	Skew(ctx context.Context, n NodeID, s Skew) error
	// Offset measures how far the node's clock is ahead of the harness's, or behind if negative.
	// It is accurate to a tenth of a second or better.
	Offset(ctx context.Context, n NodeID) (time.Duration, error)
}

// A DiskFaulter can make a node's disk slow, failing or damaged.
type DiskFaulter interface {
	// DiskFaults lists the disk faults that the cluster supports, as Disk constants.
	DiskFaults() []string
	// Disturb starts a disk fault and ends the node's earlier one. If the fault is not
	// [DiskFault.Valid] or not supported, it returns an error and changes nothing. Damage to files
	// needs a node that is dead and has such files.
	Disturb(ctx context.Context, n NodeID, f DiskFault) error
	// Undisturb ends the fault. Without a fault it is no error. A process that has stopped using
	// its disk may need a restart. Damaged files are repaired unless they have changed since; the
	// node must be dead for that.
	Undisturb(ctx context.Context, n NodeID) error
	// Disturbed counts the operations that the current fault has hit, or the files that it has
	// damaged. Without a fault it is 0.
	Disturbed(ctx context.Context, n NodeID) (uint64, error)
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

// Simulated reports whether a [Cluster]'s world has virtual time, where nothing is slow or late but
// by a fault.
func Simulated(world string) bool { return world == "sim" || strings.HasPrefix(world, "sim-") }
