package transport

import (
	"context"

	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/storepb"
)

// A DiskComparer lets a node find out that its disk has been replaced. Whenever two nodes compare
// their hash trees, each passes the other's DiskNumbers to its own CompareDisks.
type DiskComparer interface {
	// DiskNumbers identifies this node's disk, and the first disk with which it has seen the peer.
	// 0 means unknown.
	DiskNumbers(peer store.NodeID) (own, firstOfPeer uint64)
	CompareDisks(ctx context.Context, peer store.NodeID, ofPeer, firstOwn uint64)
}

func disksToProto(w DiskComparer, peer store.NodeID) *storepb.Disks {
	if w == nil {
		return nil
	}
	own, firstOfPeer := w.DiskNumbers(peer)
	return &storepb.Disks{Sender: own, FirstOfReceiver: firstOfPeer}
}

func compareDisks(ctx context.Context, w DiskComparer, peer store.NodeID, d *storepb.Disks) {
	if w != nil {
		w.CompareDisks(ctx, peer, d.GetSender(), d.GetFirstOfReceiver())
	}
}

// A DiskState is what a node says about its disk.
type DiskState struct {
	IntactAt  uint64 // its newest layout version, if its disk lacks nothing; otherwise 0
	NewNumber uint64 // its node number, if no write with that number can have been collected; otherwise 0
}

// AskForDiskState returns the zero DiskState if the node does not answer, accepts no writes, or
// runs an earlier release.
func AskForDiskState(ctx context.Context, conn grpc.ClientConnInterface, p Placement, to store.NodeID) DiskState {
	reply, _ := ping(ctx, conn, p, to, &storepb.PingRequest{Clock: true}) // marks it as no probe
	return DiskState{IntactAt: reply.GetIntactAt(), NewNumber: reply.GetNewNumber()}
}
