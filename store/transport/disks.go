package transport

import (
	"context"

	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/internal/trust"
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

// AskAboutDisk asks a node of any cluster about its disk. It fails if the node accepts no writes.
func AskAboutDisk(ctx context.Context, conn grpc.ClientConnInterface, to store.NodeID) (trust.PeerDisk, error) {
	reply, err := ping(ctx, conn, to, &storepb.PingRequest{Clock: true}) // marks it as no probe
	return trust.PeerDisk{
		LayoutID: reply.GetLayoutId(), IntactAt: reply.GetIntactAt(), NewNumber: reply.GetNewNumber(),
	}, err
}
