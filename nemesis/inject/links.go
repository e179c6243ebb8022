package inject

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"cartwheel/harness"
)

// ErrNotRunning is returned before Start and after Stop.
var ErrNotRunning = errors.New("the cluster is not running")

var errNotActive = errors.New("no such fault is active")

// Options configure [Links].
type Options struct {
	Members []harness.NodeID // the initial nodes
	Shapes  func() []string  // what the kernel supports, see [KernelSupport.Shapes]; required
	// ExemptPorts lists TCP ports whose packets no fault affects, in either direction; optional.
	ExemptPorts func() []int

	// Dial attempts a connection to host:port from the clients' location, with a short timeout.
	// Default: from this process.
	Dial   func(ctx context.Context, address string)
	Logger *slog.Logger // default discards
}

// Links partitions, shapes and probes the links between nodes, and between nodes and clients. It
// implements [harness.Partitioner] and [harness.Shaper].
type Links struct {
	opts    Options
	running atomic.Pointer[nodeSet] // nil unless started

	probing *semaphore.Weighted // shared by probes; held in full while nodes come or go

	lock     *semaphore.Weighted     // held while rules change; guards what follows
	cuts     map[string]linkCounts   // blocked links, by fault
	shapings map[string]packetFault  // by fault
	dirty    map[harness.NodeID]bool // nodes whose rules may be out of date
	resets   sync.WaitGroup          // see [Links.repeatResets]
}

// linkCounts has a count for each link of a fault. [Links] stores only the part that no rule or
// shaper holds.
type linkCounts = map[harness.Link]uint64

// A nodeSet holds the nodes from Start to Stop.
type nodeSet struct {
	backend  string   // of iptables: "nft" or "legacy"
	expected sync.Map // ids, see [Links.Expect]

	mu    sync.Mutex // guards nodes
	nodes map[harness.NodeID]*Node
}

// node returns nil for an unknown id.
func (s *nodeSet) node(id harness.NodeID) *Node {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.nodes[id]
}

func (s *nodeSet) put(id harness.NodeID, n *Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nodes[id] = n
}

func (s *nodeSet) locate(id harness.NodeID) *Location { return s.node(id).Location.Load() }

// NewLinks returns links that are not started.
func NewLinks(o Options) *Links {
	if o.Dial == nil {
		o.Dial = dialAsClient
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}

	return &Links{
		opts:     o,
		lock:     semaphore.NewWeighted(1),
		probing:  semaphore.NewWeighted(concurrentProbesMax),
		cuts:     map[string]linkCounts{},
		shapings: map[string]packetFault{},
		dirty:    map[harness.NodeID]bool{},
	}
}

// InstallChains creates a node's chains without any fault, and returns the iptables backend that
// works there. It is called before Start or Add, so locate must supply the locations of the other
// members.
func (l *Links) InstallChains(
	ctx context.Context, id harness.NodeID, n *Node, locate func(harness.NodeID) *Location,
) (backend string, err error) {
	rules := l.exemptPortRules() + renderNodeRules(peersOf(id, l.opts.Members, locate), n.Location.Load().Clients, nil)
	return installRules(ctx, n.Shell.Run, rules)
}

// exemptPortRules renders the rules that exempt [Options.ExemptPorts] from faults. They come before
// all others.
func (l *Links) exemptPortRules() string {
	if l.opts.ExemptPorts == nil {
		return ""
	}
	return renderExemptPorts(l.opts.ExemptPorts())
}

// peersOf lists the addresses of all nodes but one.
func peersOf(self harness.NodeID, nodes []harness.NodeID, locate func(harness.NodeID) *Location) (all []peer) {
	for _, id := range nodes {
		if id != self {
			all = append(all, locate(id).peers(id)...)
		}
	}
	return all
}

// Start takes ownership of the member nodes. Their chains must be installed in the given iptables
// backend.
func (l *Links) Start(backend string, nodes map[harness.NodeID]*Node) {
	l.running.Store(&nodeSet{backend: backend, nodes: nodes})
}

// Stop closes the nodes' shells and shapers and forgets all faults. It does not remove rules: see
// [RemoveRulesScript]. It is idempotent, and Start may be called again afterwards.
func (l *Links) Stop(ctx context.Context) error {
	s := l.running.Swap(nil)
	if s == nil {
		return nil
	}
	if err := l.lock.Acquire(ctx, 1); err != nil {
		return err
	}
	defer l.lock.Release(1)

	for _, n := range s.nodes {
		n.close()
	}

	for _, sh := range l.shapings {
		sh.stopResets()
	}

	l.resets.Wait()
	clear(l.cuts)
	clear(l.shapings)
	clear(l.dirty)
	return nil
}

// withLock calls do with the lock held, or returns [ErrNotRunning].
func (l *Links) withLock(ctx context.Context, do func(*nodeSet) error) error {
	s := l.running.Load()
	if s == nil {
		return ErrNotRunning
	}
	if err := l.lock.Acquire(ctx, 1); err != nil {
		return err
	}
	defer l.lock.Release(1)
	if l.running.Load() != s {
		return ErrNotRunning
	}
	return do(s)
}

// Active reports whether any fault is active.
func (l *Links) Active(ctx context.Context) (active bool, err error) {
	err = l.withLock(ctx, func(*nodeSet) error {
		active = len(l.cuts)+len(l.shapings) > 0
		return nil
	})
	return active, err
}

// Restore installs a node's rules again if it has lost them.
func (l *Links) Restore(ctx context.Context, id harness.NodeID) error {
	s := l.running.Load()
	if s == nil {
		return ErrNotRunning
	}
	if _, err := s.readCounters(ctx, []harness.NodeID{id}); !errors.Is(err, ErrRulesGone) {
		return err
	}
	l.opts.Logger.Warn("node had lost its packet filter rules", "node", id)
	return l.withLock(ctx, func(s *nodeSet) error { return l.installNodeRules(ctx, s, id, "") })
}

// installNodeRules creates a node's chains with the active faults. saved is earlier output of
// "rules.sh save", whose counters are carried over. The caller holds the lock.
func (l *Links) installNodeRules(ctx context.Context, s *nodeSet, id harness.NodeID, saved string) (err error) {
	defer annotateError(&err, "rules of %s", id)
	backend, err := installRules(ctx, s.node(id).Shell.Run, saved+"\n"+l.renderRules(s, id))
	if err == nil && backend != s.backend {
		err = fmt.Errorf("its iptables backend is %s, but others use %s", backend, s.backend)
	}
	return err
}

// MarkNamespaceLost notes that a node has lost its network namespace.
func (l *Links) MarkNamespaceLost(ctx context.Context, id harness.NodeID) error {
	return l.withLock(ctx, func(s *nodeSet) error {
		s.node(id).markNamespaceLost()
		return nil
	})
}

// Move follows a node into a new network namespace, in which it has the given address. It saves the
// node's counters, closes its shell and calls enter, which returns the node as it is afterwards.
// Then it brings the rules and shapers of all members up to date. It may be retried after an error.
func (l *Links) Move(ctx context.Context, id harness.NodeID, to netip.Addr, enter func() (*Node, error)) error {
	return l.withLock(ctx, func(s *nodeSet) error {
		old := s.node(id)
		if old == nil {
			return fmt.Errorf("no node %s", id)
		}

		for _, other := range l.opts.Members {
			if n := s.node(other); other != id && n.IP() == to {
				n.markNamespaceLost() // it has exited, and its address was reused
			}
		}

		saved, err := old.Shell.Run(ctx, "", rulesCommand("save", s.backend)...)
		if err != nil {
			l.opts.Logger.Warn("packet counters of a node were lost", "node", id, "err", err)
		}

		old.close() // its processes run in the old namespace
		moved, err := enter()
		if err != nil {
			return err
		}
		s.put(id, moved)
		return errors.Join(l.installNodeRules(ctx, s, id, saved), l.applyShapings(ctx, s, slices.Clone(l.opts.Members)))
	})
}

// Check returns an error unless each link joins two nodes, or a node and the clients.
func (l *Links) Check(links []harness.Link) error {
	s := l.running.Load()
	if s == nil {
		return ErrNotRunning
	}
	return s.validateLinks(links)
}

func (s *nodeSet) validateLinks(links []harness.Link) error {
	known := func(id harness.NodeID) bool {
		_, expected := s.expected.Load(id)
		return expected || !s.isAbsent(id)
	}
	for _, link := range links {
		if !known(link.From) || !known(link.To) || link.From == link.To {
			return fmt.Errorf("no link from %q to %q", link.From, link.To)
		}
	}
	return nil
}

// forEachNode calls do for several nodes concurrently and waits for all calls. One failure does not
// cancel the others: half a partition is worse than a slow error.
func forEachNode(ids []harness.NodeID, do func(i int, id harness.NodeID) error) error {
	var calls errgroup.Group
	calls.SetLimit(32)
	errs := make([]error, len(ids))
	for i, id := range ids {
		calls.Go(func() error {
			errs[i] = do(i, id)
			return nil
		})
	}
	return errors.Join(calls.Wait(), errors.Join(errs...))
}

// annotateError prefixes *err, if there is one, with what was being done.
func annotateError(err *error, format string, args ...any) {
	if *err != nil {
		*err = fmt.Errorf(format+": %w", append(args, *err)...)
	}
}
