package node

import (
	"context"

	"cartwheel/store"
	"cartwheel/store/ring"
)

// A diskWitness is the node's [transport.DiskComparer].
type diskWitness struct{ n *Node }

// DiskNumbers is [storage.Replica.DiskNumbers].
func (w diskWitness) DiskNumbers(peer store.NodeID) (own, firstOfPeer uint64) {
	return w.n.disk.DiskNumbers(peer)
}

// CompareDisks remembers the peer's disk, and begins a refill if the peer has known this node with
// another disk. After an error, the next comparison tries again.
func (w diskWitness) CompareDisks(ctx context.Context, peer store.NodeID, ofPeer, firstOwn uint64) {
	n := w.n
	if _, member := n.placement.Now().Member(peer); !member {
		return
	}

	if err := n.disk.RememberDisk(ctx, peer, ofPeer); err != nil {
		n.log.Debug("could not remember a peer's disk", "peer", peer, "err", err)
	}
	if own, _ := w.DiskNumbers(peer); firstOwn == 0 || firstOwn == own {
		return
	}

	// A new disk may not know the current layout yet, and so not which partitions it owns.
	switch begun, err := n.disk.BeginRefill(ctx, n.allPartitions()); {
	case err != nil:
		n.log.Warn("could not record that the disk is new", "err", err)
	case begun:
		n.log.Warn("learned that the disk is new, and began to refill it from the other owners", "peer", peer)
	}
}

func (n *Node) allPartitions() (all []ring.Partition) {
	for p := range ring.Partition(n.placement.Now().Newest().Layout.Partitions()) {
		all = append(all, p)
	}
	return all
}
