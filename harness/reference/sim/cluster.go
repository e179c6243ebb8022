package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim/fate"
	"cartwheel/harness/reference/sim/wire"
)

// ErrStopped is returned by operations on a cluster that is not running.
var ErrStopped = errors.New("the cluster is not running")

// A Cluster is a simulated cluster. It is safe for concurrent use. To use it in a synctest bubble,
// create it in that bubble.
type Cluster struct {
	opts    Options
	ids     []harness.NodeID
	begin   time.Time
	trace   *traceRecorder // nil: nothing is recorded
	calls   *callRecorder  // records the calls if Options.GRPC is set
	secrets *secrets       // nil: no TLS
	disks   diskRecorder

	// lifecycleLock is the lock for starting and stopping nodes. It is a channel because those take
	// virtual time.
	lifecycleLock chan struct{}
	dying         sync.WaitGroup // killed processes that are still being closed

	mu    sync.Mutex                        // never held while waiting
	net   *wire.Net                         // nil: not running
	conns map[harness.Link]*grpc.ClientConn // clients' gRPC connections, closed by Stop
	nodes map[harness.NodeID]*machine
	added []harness.NodeID // machines added after Start, in order
	tally wire.Tally       // accumulated over earlier runs of the network

	name string // from the last restore of the whole cluster; guarded by lifecycleLock
}

var (
	_ harness.Cluster     = (*Cluster)(nil)
	_ harness.Partitioner = (*Cluster)(nil)
	_ harness.Pauser      = (*Cluster)(nil)
	_ harness.Killer      = (*Cluster)(nil)
	_ harness.Shaper      = (*Cluster)(nil)
	_ harness.ClockSkewer = (*Cluster)(nil)
	_ harness.DiskFaulter = (*Cluster)(nil)
	_ harness.LogFetcher  = (*Cluster)(nil)
	_ harness.Resizer     = (*Cluster)(nil)
)

// New returns a cluster that has not been started.
func New(o Options) (*Cluster, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, fmt.Errorf("simulated cluster: %w", err)
	}
	c := &Cluster{opts: o, begin: time.Now(), lifecycleLock: make(chan struct{}, 1)}
	for i := range o.Nodes {
		c.ids = append(c.ids, harness.NodeID(fmt.Sprintf("n%d", i+1)))
	}
	return c, nil
}

// World returns the name of the backend: [Backend], [BackendGRPC] or [BackendTies].
func (c *Cluster) World() string {
	switch {
	case c.opts.GRPC:
		return BackendGRPC
	case c.opts.Wire.RoundArrivalsTo > 0:
		return BackendTies
	}
	return Backend
}

// Nodes lists n1, n2 and so on.
func (c *Cluster) Nodes() []harness.NodeID { return slices.Clone(c.ids) }

// Address returns the node's simulated address. Use [Cluster.Conn] to connect to it.
func (c *Cluster) Address(n harness.NodeID) string { return fmt.Sprintf("%s:%d", n, Port) }

// Conn returns a client's connection to a node, which need not be up. Calls with the same client
// number share one link to the node.
func (c *Cluster) Conn(client int, n harness.NodeID) (grpc.ClientConnInterface, error) {
	net, _, err := c.findMachine(n)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", n, err)
	}
	from := clientName(client)
	if c.opts.GRPC {
		return c.clientConn(net, harness.Link{From: from, To: n})
	}
	return net.Dial(from, n), nil
}

// clientName returns a client's ID in the simulated network.
func clientName(client int) harness.NodeID { return harness.NodeID("c" + strconv.Itoa(client)) }

// clientGroupOf returns [harness.Clients] for a client, so that partitions treat all clients as
// one group, and "" otherwise. Clients with negative numbers belong to the harness, and no
// partition affects them.
func clientGroupOf(id harness.NodeID) harness.NodeID {
	if digits, client := strings.CutPrefix(string(id), "c"); client && !strings.HasPrefix(digits, "-") {
		return harness.Clients
	}
	return ""
}

// Start creates the network and empty disks, and starts every node.
func (c *Cluster) Start(ctx context.Context) error {
	defer c.lockLifecycle()()
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("start: %w", err)
	}

	c.mu.Lock()
	if c.net != nil {
		c.mu.Unlock()
		return errors.New("start: the cluster is running")
	}

	if c.opts.GRPC && c.opts.Secure {
		var err error
		if c.secrets, err = newSecrets(); err != nil {
			c.mu.Unlock()
			return fmt.Errorf("start: make certificates: %w", err)
		}
	}

	o := c.opts.Wire
	o.Seed = fate.Hash(c.opts.Seed, 'w')
	o.GroupOf = clientGroupOf
	c.net = wire.New(o)
	c.trace.recordNetworkStart()
	c.nodes = map[harness.NodeID]*machine{}
	for _, id := range c.ids {
		c.nodes[id] = newMachine(c, id)
	}
	c.mu.Unlock()

	for _, id := range c.ids {
		if err := c.nodes[id].start(ctx); err != nil {
			return errors.Join(fmt.Errorf("start %s: %w", id, err), c.stop())
		}
	}
	return c.backUpDisks(context.WithoutCancel(ctx))
}

// Stop stops all nodes, waits for their goroutines and discards their disks. It ignores its
// context, because anything left running would interfere with the next run.
func (c *Cluster) Stop(context.Context) error {
	defer c.lockLifecycle()()
	return c.stop()
}

func (c *Cluster) stop() error {
	c.mu.Lock()
	net, nodes, conns := c.net, c.nodes, c.conns
	ids := append(slices.Clone(c.ids), c.added...)
	c.net, c.conns, c.added = nil, nil, nil // later operations fail with ErrStopped
	c.mu.Unlock()

	if net == nil {
		return nil
	}

	var errs []error
	for l, conn := range conns {
		if err := conn.Close(); err != nil {
			errs = append(errs, fmt.Errorf("close the connection of %s to %s: %w", l.From, l.To, err))
		}
	}

	for _, id := range slices.Backward(ids) {
		if err := nodes[id].stop(); err != nil {
			errs = append(errs, fmt.Errorf("stop %s: %w", id, err))
		}
	}

	c.dying.Wait()
	errs = append(errs, c.secrets.remove())
	last := net.Tally()
	c.mu.Lock()
	defer c.mu.Unlock()

	c.tally.Packets += last.Packets
	c.tally.Sum += last.Sum
	return errors.Join(errs...)
}

// Tally returns a count and a checksum of all packets since the cluster was created. Identical
// runs have equal tallies.
func (c *Cluster) Tally() wire.Tally {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.tally
	if c.net != nil {
		now := c.net.Tally()
		t.Packets += now.Packets
		t.Sum += now.Sum
	}
	return t
}

// Logs writes a node's log, across restarts. The oldest lines are dropped beyond
// Options.LogBytesMax.
func (c *Cluster) Logs(_ context.Context, n harness.NodeID, w io.Writer) error {
	c.mu.Lock()
	v := c.nodes[n]
	c.mu.Unlock()
	if v == nil {
		return fmt.Errorf("logs of %s: %w", n, c.missingNodeError(n))
	}
	if _, err := v.log.WriteTo(w); err != nil {
		return fmt.Errorf("logs of %s: %w", n, err)
	}
	return nil
}

// lockLifecycle serializes the operations that start and stop nodes.
func (c *Cluster) lockLifecycle() (unlock func()) {
	c.lifecycleLock <- struct{}{}
	return func() { <-c.lifecycleLock }
}

// findMachine returns the network and a node of a running cluster.
func (c *Cluster) findMachine(n harness.NodeID) (*wire.Net, *machine, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.hasMachine(n) {
		return nil, nil, c.missingNodeError(n)
	}
	if c.net == nil {
		return nil, nil, ErrStopped
	}
	return c.net, c.nodes[n], nil
}

// hasMachine reports whether there is such a machine. The caller holds c.mu.
func (c *Cluster) hasMachine(n harness.NodeID) bool {
	return slices.Contains(c.ids, n) || slices.Contains(c.added, n)
}

func (c *Cluster) missingNodeError(n harness.NodeID) error {
	if slices.Contains(c.ids, n) {
		return ErrStopped
	}
	return fmt.Errorf("there is no node %q", n)
}
