package node

import (
	"context"
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
)

// A diskWitness is the node's [transport.DiskComparer].
type diskWitness struct{ n *Node }

// DiskNumbers is [storage.Replica.DiskNumbers].
func (w diskWitness) DiskNumbers(peer store.NodeID) (own, firstOfPeer uint64) {
	return w.n.disk.DiskNumbers(peer)
}

// CompareDisks begins a refill if the peer has known this node with another disk, and remembers the
// peer's disk. After an error, the next comparison tries again.
func (w diskWitness) CompareDisks(ctx context.Context, peer store.NodeID, ofPeer, firstOwn uint64) {
	n := w.n
	own, refilled := w.DiskNumbers(n.config.ID)
	isReplaced := firstOwn != 0 && firstOwn != own && refilled != own
	if !isReplaced && ofPeer == 0 { // the usual case of a read
		return
	}
	if _, member := n.placement.Now().Member(peer); !member {
		return
	}

	if isReplaced {
		// A new disk may not know the current layout yet, and so not which partitions it owns.
		switch begun, err := n.disk.BeginRefill(context.WithoutCancel(ctx), n.allPartitions()); {
		case err != nil:
			n.log.Warn("could not record that the disk is new", "err", err)
			return
		case begun:
			n.log.Warn("learned that the disk is new, and began to refill it from the other owners", "peer", peer)
		}
	}

	// This comes last, because a node that knows all its peers' disks trusts its own after a
	// restart.
	if err := n.disk.RememberDisk(ctx, peer, ofPeer); err != nil {
		n.log.Debug("could not remember a peer's disk", "peer", peer, "err", err)
	}
}

// hasMet reports whether this disk has ever seen a peer as a member of its own cluster.
func (n *Node) hasMet(peer store.NodeID) bool {
	_, first := n.disk.DiskNumbers(peer)
	return first != 0 || peer == n.config.ID
}

func (n *Node) hasMetAll(h transition.History) bool {
	return !slices.ContainsFunc(h.Members(), func(m store.Member) bool { return !n.hasMet(m.ID) })
}

// isBlank reports whether the node has nothing to show that its cluster exists.
func (n *Node) isBlank(h transition.History) bool {
	return h.IsInitial() && !n.hasMetAll(h) && !n.disk.HasData()
}

func (n *Node) allPartitions() (all []ring.Partition) {
	for p := range ring.Partition(n.placement.Now().Newest().Layout.Partitions()) {
		all = append(all, p)
	}
	return all
}
