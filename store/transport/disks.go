package transport

import (
	"context"

	"cartwheel/store"
	"cartwheel/store/storepb"
)

// A DiskComparer lets a node find out that its disk has been replaced. With each ping, replica read
// and comparison of hash trees, each node passes the other's DiskNumbers to its own CompareDisks.
// Earlier releases send them only with hash trees.
type DiskComparer interface {
	// DiskNumbers identifies this node's disk, and the first disk with which it has seen the peer.
	// For the node itself, that is the disk whose refill has begun. 0 means unknown.
	DiskNumbers(peer store.NodeID) (own, firstOfPeer uint64)
	CompareDisks(ctx context.Context, peer store.NodeID, ofPeer, firstOwn uint64)
}

// unknownDisks is the default DiskComparer.
type unknownDisks struct{}

func (unknownDisks) DiskNumbers(store.NodeID) (own, firstOfPeer uint64)         { return 0, 0 }
func (unknownDisks) CompareDisks(context.Context, store.NodeID, uint64, uint64) {}

func disksToProto(w DiskComparer, peer store.NodeID) *storepb.Disks {
	own, firstOfPeer := w.DiskNumbers(peer)
	return &storepb.Disks{Sender: own, FirstOfReceiver: firstOfPeer}
}

func compareDisks(ctx context.Context, w DiskComparer, peer store.NodeID, d *storepb.Disks) {
	w.CompareDisks(ctx, peer, d.GetSender(), d.GetFirstOfReceiver())
}
