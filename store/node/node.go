package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/admission"
	"cartwheel/store/coordinator"
	"cartwheel/store/detector"
	"cartwheel/store/gossip"
	"cartwheel/store/hint"
	"cartwheel/store/internal/skew"
	"cartwheel/store/placement"
	"cartwheel/store/reap"
	"cartwheel/store/repair"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/transfer"
	"cartwheel/store/transport"
)

// A Node is one member of a cluster.
type Node struct {
	config      Config
	log         *slog.Logger
	placement   *placement.Placement
	began       time.Duration
	admission   *admission.Gate // nil: background work is not limited
	disk        *storage.Replica
	changes     changeTracker
	detector    *detector.Detector
	clocks      *skew.Watcher
	rollCalls   rollCalls
	conflicts   conflicts
	peers       *transport.Peers
	silence     transport.UnansweredCalls
	coordinator *coordinator.Coordinator
	handoff     *hint.Handoff
	// nil: this node starts no comparisons, but answers those of others
	repair  *repair.AntiEntropy
	members membershipComponents
	reaper  *reap.Reaper
	gossip  *gossip.Gossip
	server  *transport.Server

	mu       sync.Mutex // guards closing; never held during a wait
	closing  bool
	closed   chan struct{}
	closeErr error // valid after closed
}

// Open starts a node with the data in its directory. The node serves requests once its services
// are registered.
func Open(c Config) (*Node, error) {
	c = c.withDefaults()
	if err := c.validate(); err != nil {
		return nil, fmt.Errorf("open node: %w", err)
	}
	n := &Node{config: c, log: c.Logger, began: c.Now(), closed: make(chan struct{})}
	n.conflicts.answers = map[store.NodeID]transport.Pong{}
	n.clocks = skew.New(skew.Options{Self: c.ID, Clock: c.Clock, Now: c.Now, Rand: c.Rand, Logger: c.Logger})
	if err := n.start(); err != nil {
		return nil, fmt.Errorf("open node %s: %w", c.ID, errors.Join(err, n.Close()))
	}
	n.logLayout()
	return n, nil
}

// start starts the parts, beginning with the disk.
func (n *Node) start() error {
	c := n.config
	if err := n.openDisk(); err != nil {
		return err
	}

	own := latencyReportingDisk{Replica: n.disk, admission: n.admission, now: c.Now}
	if err := n.openMembership(); err != nil {
		return err
	}
	var err error

	// set later: the detector starts before the handoff, and anti-entropy before the transfers
	var handoff atomic.Pointer[hint.Handoff]
	var transfers atomic.Pointer[transfer.Transfers]
	if n.detector, err = detector.Start(detector.Options{
		Self:          c.ID,
		Peers:         memberIDs(n.placement.Now()),
		Now:           c.Now,
		Rand:          c.Rand,
		ProbeInterval: c.ProbeInterval,
		Logger:        c.Logger,
		Ping: func(ctx context.Context, to store.NodeID) error {
			_, err := n.ping(ctx, to, false)
			n.silence.Ended(to, err == nil)
			return err
		},
		OnUp: func(peer store.NodeID) {
			if h := handoff.Load(); h != nil {
				h.Kick(peer)
			}
		},
	}); err != nil {
		return err
	}

	n.peers = transport.NewPeers(transport.PeersOptions{
		Self:           c.ID,
		Placement:      n.placement,
		Dial:           n.connIfServing,
		Detector:       n.detector,
		Disks:          diskWitness{n},
		Silence:        &n.silence,
		Behind:         n.startGossipWith,
		Timeout:        c.ReplicaTimeout,
		ForwardTimeout: c.ForwardTimeout,
	})

	n.clocks.Start(n.askForTime)
	if n.coordinator, err = coordinator.New(coordinator.Options{
		Self:           c.ID,
		Placement:      n.placement,
		Replicas:       c.N,
		Local:          own,
		Peers:          n.peers,
		Detector:       n.detector,
		R:              c.R,
		W:              c.W,
		Buckets:        c.Buckets,
		Durability:     c.Durability,
		ObjectBuffer:   c.ObjectBuffer,
		ReplicaTimeout: c.ReplicaTimeout,
		FallbackAfter:  c.FallbackAfter,
		HedgeAfter:     c.ReplicaTimeout / 40,
		StragglerWait:  c.StragglerWait,
		InFlight:       c.InFlight,
		Memory:         c.Memory,
		Now:            c.Now,
		Clock:          n.clocks,
		Logger:         c.Logger,
		Keys: func(
			ctx context.Context, at transition.Stamp, peer store.NodeID, want storage.KeyRange,
		) (storage.KeyPage, error) {
			if peer == c.ID {
				return n.disk.Keys(ctx, want)
			}
			return n.peers.Keys(ctx, at, peer, want)
		},
	}); err != nil {
		return err
	}

	if n.handoff, err = hint.Start(hint.Options{
		Self:      c.ID,
		Placement: n.placement,
		Targets:   memberIDs(n.placement.Now()),
		Hints:     n.disk,
		Peers:     n.peers,
		Detector:  n.detector,
		Rand:      c.Rand,
		Now:       c.Now,
		Interval:  c.HintInterval,
		Rate:      c.HintRateBytes,
		Timeout:   c.ReplicaTimeout,
		Batch:     c.BatchKeys,
		Admit:     n.admission.Of(admission.Hint),
		Logger:    c.Logger,
	}); err != nil {
		return err
	}

	handoff.Store(n.handoff)
	n.placement.Subscribe(n.onLayoutChange)
	if c.RepairInterval < 0 {
		n.log.Warn("anti-entropy is off")
	} else if n.repair, err = repair.Start(repair.Options{
		Self:          c.ID,
		Placement:     n.placement,
		Local:         n.disk,
		Peers:         n.peers,
		Detector:      n.detector,
		Rand:          c.Rand,
		Now:           c.Now,
		Interval:      c.RepairInterval,
		CheckInterval: c.CheckInterval,
		Timeout:       c.ReplicaTimeout,
		Page:          c.BatchKeys,
		Admit:         n.admission.Of(admission.Repair),
		Logger:        c.Logger,
		Copy: func(ctx context.Context, p ring.Partition, from store.NodeID) error {
			if t := transfers.Load(); t != nil {
				return t.Copy(ctx, p, from)
			}
			return nil
		},
	}); err != nil {
		return err
	}

	if err := n.startMembership(); err != nil {
		return err
	}

	transfers.Store(n.members.transfers)
	if n.reaper, err = reap.Start(reap.Options{
		Self:      c.ID,
		Placement: n.placement,
		Keeper:    n.members.keeper,
		Local:     n.disk,
		Peers:     n.peers,
		Rand:      c.Rand,
		Interval:  c.TombstoneInterval,
		Grace:     c.TombstoneGrace,
		Clock:     majorityBoundedClock{c.Clock, n.clocks},
		Page:      c.BatchKeys,
		Admit:     n.admission.Of(admission.Reap),
		Logger:    c.Logger,
	}); err != nil {
		return err
	}

	n.server = transport.NewServer(transport.Services{
		Self:         c.ID,
		Placement:    n.placement,
		Coordinator:  n.coordinator,
		Local:        own,
		Inspector:    nodeInspector{n},
		Gossip:       n.gossip,
		Membership:   membershipAdmin{n},
		BatchBytes:   c.BatchBytes,
		Reaper:       n.reaper,
		Disks:        diskWitness{n},
		DescribeDisk: n.describeDisk,
		CheckServes:  n.checkServes,
		Behind:       n.startGossipWith,
		Arrived:      n.admission.Arrived,
		Wall:         c.Clock.Now,
		Protocol:     c.Protocol,
		Now:          c.Now,
		Logger:       c.Logger,
		Process:      c.Process,
	})
	return nil
}

// connInCluster returns the connection to a member at its current address, or nil if it is not a
// member. The member refuses its calls if it is in another cluster, unless cluster is 0.
func (n *Node) connInCluster(to store.NodeID, cluster uint64) Connection {
	m, ok := n.placement.Now().Member(to)
	if !ok {
		return nil
	}
	return transport.WithProtocolHeaders(n.config.Peers(m), n.config.Protocol, to, cluster)
}

// connIfServing returns the connection for calls that carry data. A node that is fenced or has a
// conflict makes none.
func (n *Node) connIfServing(to store.NodeID) Connection {
	if n.disk.Fenced() != nil || n.conflicts.cause() != nil {
		return nil
	}
	return n.connInCluster(to, n.placement.Now().Cluster())
}

// connToAddress returns the connection to an address, whichever node is there, or nil if there is
// none.
func (n *Node) connToAddress(m store.Member) Connection {
	return transport.WithProtocolHeaders(n.config.Peers(m), n.config.Protocol, "", 0)
}

// onLayoutChange is called with each new history of layouts.
func (n *Node) onLayoutChange(h transition.History) {
	ids := memberIDs(h)
	n.detector.Watch(ids)
	n.handoff.Watch(ids)
	n.setClockWatcherMembers(h)
	n.config.OnMembers(h.Members())
	n.updateConflicts(func(map[store.NodeID]transport.Pong) {})
	n.startRollCall(h)
}

func (n *Node) hasPeers(h transition.History) bool {
	return slices.ContainsFunc(h.Members(), func(m store.Member) bool { return m.ID != n.config.ID })
}

func memberIDs(h transition.History) (ids []store.NodeID) {
	for _, m := range h.Members() {
		ids = append(ids, m.ID)
	}
	return ids
}

// Layouts returns what the node knows of the cluster's layouts.
func (n *Node) Layouts() transition.History { return n.placement.Now() }

// Unreadable returns the records and partitions that cannot be read because of damage, see
// [storage.Replica.Unreadable].
func (n *Node) Unreadable() []storage.Unreadable { return n.disk.Unreadable() }

// Register adds the node's services to a server.
func (n *Node) Register(r grpc.ServiceRegistrar) { n.server.Register(r) }

// RegisterServing adds the services for clients and other nodes. Use it if the Admin service has
// its own server.
func (n *Node) RegisterServing(r grpc.ServiceRegistrar) { n.server.RegisterServing(r) }

// RegisterAdmin adds the services for operators.
func (n *Node) RegisterAdmin(r grpc.ServiceRegistrar) { n.server.RegisterAdmin(r) }

// Close stops the node. It refuses new calls and cancels those under way. When it returns, nothing
// of the node runs and its files are closed.
func (n *Node) Close() error {
	n.mu.Lock()
	first := !n.closing
	n.closing = true
	n.mu.Unlock()

	if !first {
		<-n.closed
		return n.closeErr
	}

	// Close each part before those that it uses. The coordinator, for example, stores hints on the
	// disk when it closes.
	if n.server != nil {
		n.server.Refuse()
	}
	n.rollCalls.Close()

	m := &n.members
	errs := []error{
		closeIfStarted(n.coordinator), closeIfStarted(n.server), closeIfStarted(n.reaper),
		closeIfStarted(m.driver), closeIfStarted(m.transfers), closeIfStarted(n.gossip),
		closeIfStarted(n.repair), closeIfStarted(n.handoff),
	}
	n.clocks.Close()
	errs = append(errs, closeIfStarted(n.detector), closeIfStarted(n.disk))
	if err := errors.Join(errs...); err != nil {
		n.closeErr = fmt.Errorf("close node %s: %w", n.config.ID, err)
	}

	n.log.Info("closed node")
	close(n.closed)
	return n.closeErr
}

// closeIfStarted closes a part of the node, unless its pointer is nil.
func closeIfStarted[T any, P interface {
	*T
	io.Closer
}](part P) error {
	if part == nil {
		return nil
	}
	return part.Close()
}
