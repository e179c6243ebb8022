package node

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"cartwheel/store"
	"cartwheel/store/admission"
	"cartwheel/store/gossip"
	"cartwheel/store/membership"
	"cartwheel/store/ring/transition"
	"cartwheel/store/transfer"
	"cartwheel/store/transport"
)

// membershipComponents are the parts of a node that handle changes of the layout.
type membershipComponents struct {
	self      store.Member
	keeper    *membership.Keeper
	planner   *membership.Planner
	driver    *membership.Driver
	transfers *transfer.Transfers
}

// openMembership reads the history of layouts from disk, or takes the first one from the
// configuration, and starts to gossip.
func (n *Node) openMembership() error {
	keeper, found, err := membership.Open(context.Background(), n.disk, n.config.initialHistory, n.log)
	if err != nil {
		return err
	}

	h := keeper.Now()
	if found && len(n.config.Members) > 0 && !sameMembers(h.Newest().Layout.Members(), n.config.Members) {
		n.log.Info("ignored the configured members, because the disk has a layout", "version", h.Newest().String())
	}

	if h.Joined() {
		l := h.Newest().Layout
		if want := min(n.config.N, len(l.Members())); l.Replicas() != want {
			return fmt.Errorf("the cluster has %d replicas, this node is configured for %d: %w",
				l.Replicas(), n.config.N, store.ErrInvalid)
		} else if want < n.config.N {
			n.log.Warn("keeps fewer copies than configured until more nodes join",
				"copies", want, "configured", n.config.N)
		}
	}
	n.placement, n.members.keeper = keeper.Placement(), keeper

	n.members.self = n.config.selfIn(h)
	guard := membership.Guard{
		Self: n.members.self, ClusterName: n.config.ClusterName, Disk: n.disk, Ask: n.askAboutDisks,
	}
	keeper.Watch(guard)
	if err := n.admitDisk(context.Background(), guard, h); err != nil {
		return err
	}

	// Start gossip now, because the parts that start next may call startGossipWith.
	n.gossip, err = gossip.Start(gossip.Options{
		Self:     n.members.self,
		Keeper:   keeper,
		Peers:    transport.GossipPeers{Dial: n.connToAddress},
		Seeds:    n.config.Seeds,
		Rand:     n.config.Rand,
		Interval: n.config.GossipInterval,
		Timeout:  n.config.ReplicaTimeout,
		Logger:   n.config.Logger,
	})
	return err
}

// sameMembers reports whether two lists have the same members in any order.
func sameMembers(a, b []store.Member) bool {
	byID := func(a, b store.Member) int { return strings.Compare(string(a.ID), string(b.ID)) }
	return slices.Equal(slices.SortedFunc(slices.Values(a), byID), slices.SortedFunc(slices.Values(b), byID))
}

// startMembership starts the parts that react to changes of the history. The parts that they use
// must run already.
func (n *Node) startMembership() (err error) {
	c, m := n.config, &n.members
	if m.transfers, err = transfer.Start(transfer.Options{
		Self:          c.ID,
		Placement:     n.placement,
		Local:         n.disk,
		Peers:         n.peers,
		Rand:          c.Rand,
		Interval:      c.DropInterval,
		Timeout:       c.ReplicaTimeout,
		RateBytes:     c.TransferRateBytes,
		Page:          c.BatchKeys,
		Batch:         c.BatchKeys,
		BatchBytes:    c.BatchBytes,
		Admit:         n.admission.Of(admission.Transfer),
		ConfirmLayout: n.confirmLayout,
		BeginFetch:    n.placement.Join,
		Logger:        c.Logger,
	}); err != nil {
		return err
	}

	m.planner = membership.NewPlanner(c.ID, m.keeper, n.gossip.Waiting)
	m.planner.Replicas = c.N
	if m.driver, err = membership.StartDriver(membership.DriverOptions{
		Self: c.ID, Keeper: m.keeper, Sync: m.transfers.Sync, HandOver: m.transfers.HandOver,
		Rand: c.Rand, Logger: c.Logger,
	}); err != nil {
		return err
	}

	known := true // Subscribe first reports the current history, which is no change
	n.placement.Subscribe(func(transition.History) {
		if known {
			known = false
			return
		}
		n.gossip.Changed()
		m.transfers.Changed()
	})

	// A node that cannot serve yet asks several others at once.
	if n.disk.Fenced() != nil || !n.placement.Now().Joined() {
		n.gossip.Changed()
	}
	return nil
}

// startGossipWith starts a gossip exchange with a node that seems to know a newer layout.
func (n *Node) startGossipWith(peer store.NodeID) { n.gossip.Kick(peer) }

// confirmLayout exchanges histories with members that are up, until they and this node are a
// majority with an intact member in it, or all members. An intact member has taken part in every
// layout change, whereas nodes on old disks may agree on an old layout.
func (n *Node) confirmLayout(ctx context.Context) error {
	heard, hasHeardIntact := map[store.NodeID]bool{n.config.ID: true}, false
	missing := func() int { // an exchange may change the members
		members := memberIDs(n.placement.Now())
		need := len(members)
		if hasHeardIntact {
			need = len(members)/2 + 1
		}
		return need - len(slices.DeleteFunc(members, func(id store.NodeID) bool { return !heard[id] }))
	}

	for _, m := range n.placement.Now().Members() {
		if missing() > 0 && !heard[m.ID] && n.detector.Readable(m.ID) {
			disks := n.askAboutDisks(ctx, m)
			isIntact := len(disks) == 1 && disks[0].IntactAt > 0
			heard[m.ID] = n.gossip.Exchange(ctx, m) == nil
			hasHeardIntact = hasHeardIntact || isIntact && heard[m.ID]
		}
	}

	if count := missing(); count > 0 {
		return fmt.Errorf("%d more members must confirm the layout: %w", count, store.ErrDown)
	}
	return nil
}

// logLayout logs the layout at the start.
func (n *Node) logLayout() {
	h := n.placement.Now()
	if !h.Joined() {
		n.log.Info("opened node, which waits to join a cluster", "seeds", n.config.Seeds)
		return
	}
	l := h.Newest().Layout
	n.log.Info("opened node", "version", h.Newest().Number, "live", len(h.Live()), "members", len(l.Members()),
		"partitions", l.Partitions(), "replicas", l.Replicas(), "ring_digest", fmt.Sprintf("%016x", l.Digest()))
}
