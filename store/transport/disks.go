package transport

import (
	"context"

	"cartwheel/store"
	"cartwheel/store/storepb"
)

// A DiskWitness lets a node find out that its disk has been replaced. Whenever two nodes compare
// their hash trees, each passes the other's DiskNumbers to its own CompareDisks.
type DiskWitness interface {
	// DiskNumbers identifies this node's disk, and the first disk with which it has seen the peer.
	// 0 means unknown.
	DiskNumbers(peer store.NodeID) (own, firstOfPeer uint64)
	CompareDisks(ctx context.Context, peer store.NodeID, ofPeer, firstOwn uint64)
}

func disksToProto(w DiskWitness, peer store.NodeID) *storepb.Disks {
	if w == nil {
		return nil
	}
	own, firstOfPeer := w.DiskNumbers(peer)
	return &storepb.Disks{Sender: own, FirstOfReceiver: firstOfPeer}
}

func compareDisks(ctx context.Context, w DiskWitness, peer store.NodeID, d *storepb.Disks) {
	if w != nil {
		w.CompareDisks(ctx, peer, d.GetSender(), d.GetFirstOfReceiver())
	}
}
