package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"cartwheel/store"
	"cartwheel/store/internal/trust"
	"cartwheel/store/membership"
	"cartwheel/store/ring/transition"
	"cartwheel/store/transport"
)

// stepsPerLayoutChange is the number of steps that every member takes in a sweep or other change.
const stepsPerLayoutChange = 3

// selfIn returns this node with the address at which it runs. That is the one in its settings,
// unless these still name the members with which the cluster began, and the node has moved since.
func (c Config) selfIn(h transition.History) store.Member {
	self, _ := c.selfMember()
	if moved, isMember := h.Member(c.ID); isMember && membership.CheckAddress(h, self) != nil {
		if initial, err := c.initialHistory(); err == nil && initial.Cluster() == h.Cluster() {
			return moved
		}
	}
	return self
}

// admitDisk decides at the start whether a disk with the history h has to wait for a confirmation.
// It refuses a copy that was started among other nodes, because it would call its original cluster.
// It also refuses settings that lack the name of a restored cluster, because an empty disk would
// begin another cluster with them.
func (n *Node) admitDisk(ctx context.Context, g membership.Guard, h transition.History) error {
	c := n.config
	if name, err := n.disk.RestoredClusterName(); err != nil {
		return err
	} else if name != "" && c.ClusterName == "" {
		return fmt.Errorf("the disk belongs to a restored cluster: keep --cluster-name %q in the node's settings: %w",
			name, store.ErrInvalid)
	}

	isInSettings := func(m store.Member) bool {
		return slices.Contains(c.Members, m) || slices.Contains(c.Seeds, m.Address)
	}
	if moved := membership.CheckAddress(h, g.Self); moved != nil && !slices.ContainsFunc(h.Members(), isInSettings) {
		return fmt.Errorf("%w; the settings have no address of the disk's cluster: correct them, or start a copy of "+
			"that cluster in an empty directory, with --restore DIR --new-cluster --cluster-name NAME", moved)
	}
	if mismatch := g.CheckSettings(h); mismatch != nil {
		return n.disk.Fence(ctx, fmt.Errorf("%w, and %w", trust.ErrUnconfirmed, mismatch))
	}

	// A backup from before the cluster has grown knows no other member, but the settings may.
	isAlone := !n.hasPeers(h) && c.N == 1 && len(c.Members) <= 1 && len(c.Seeds) == 0
	if isAlone && errors.Is(n.disk.Fenced(), trust.ErrUnconfirmed) { // nobody could confirm it
		return n.disk.Unfence(ctx)
	}
	return nil
}

// describeDisk returns what the node tells other nodes about its disk.
func (n *Node) describeDisk() (d trust.PeerDisk) {
	h := n.placement.Now()
	stamp := h.Stamp()
	d.LayoutID, d.IsBlank = stamp.ID, n.isBlank(h)
	if n.disk.Damage() == "" && n.disk.Stats().SetAside == 0 {
		d.IntactAt = stamp.Number
	}

	// A write is collected only after its coordinator has taken part in a later sweep.
	if n.disk.HasNewNumber() && n.members.driver.Stats().Steps < stepsPerLayoutChange {
		d.NewNumber, _ = n.disk.DiskNumbers(n.config.ID) // unlike Identity, it never waits for the disk
	}
	return d
}

// askAboutDisks asks other nodes, and returns the answers.
func (n *Node) askAboutDisks(ctx context.Context, nodes ...store.Member) []trust.PeerDisk {
	ctx, cancel := context.WithTimeout(ctx, n.config.ReplicaTimeout/2) // gossip waits for this
	defer cancel()

	var asked sync.WaitGroup
	disks := make([]trust.PeerDisk, len(nodes))
	for i, m := range nodes {
		if m.ID != n.config.ID {
			asked.Go(func() { disks[i], _ = transport.AskAboutDisk(ctx, n.connToAddress(m), m.ID) })
		}
	}
	asked.Wait()
	return slices.DeleteFunc(disks, func(d trust.PeerDisk) bool { return d == trust.PeerDisk{} })
}

// Unfence keeps or discards the node's fenced data. It does not stop halfway when ctx ends.
func (i nodeInspector) Unfence(ctx context.Context, keep bool) error {
	decide := i.n.members.keeper.DiscardData
	if keep {
		decide = i.n.members.keeper.KeepData
	}
	if err := decide(context.WithoutCancel(ctx)); err != nil {
		return err
	}

	i.n.log.Warn("an operator has decided about the fenced data", "kept", keep)
	i.n.members.transfers.Changed()
	return nil
}
