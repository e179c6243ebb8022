package transport

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/internal/trust"
	"cartwheel/store/ring/transition"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// A Pinger asks other nodes who they are. It is no part of Peers, because a detector needs it
// before there is a Peers.
type Pinger struct {
	Self      store.NodeID
	Placement Placement
	Dial      Dialer       // its connections must not name a cluster, or nodes of another one do not answer
	Disks     DiskComparer // default none
}

// A Pong is the answer to a ping.
type Pong struct {
	Lineage transition.Lineage
	IsBlank bool      // see trust.PeerDisk
	Wall    time.Time // zero if it was not asked for, or if the node's release does not report it
}

// Ping checks whether a node answers, and compares disks with it. It fails if another node answers.
// If the node belongs to another cluster, Ping returns both its answer and an error. A ping without
// the clock is a probe, whose result the caller reports to the detector.
func (p Pinger) Ping(ctx context.Context, to store.NodeID, withClock bool, o ...grpc.CallOption) (Pong, error) {
	disks := cmp.Or[DiskComparer](p.Disks, unknownDisks{})
	reply, err := ping(ctx, p.Dial(to), to, &storepb.PingRequest{
		From: string(p.Self), Clock: withClock,
		Disks: disksToProto(disks, to), Lineage: lineageToProto(p.Placement.Now().Lineage()),
	}, o...)
	if err != nil {
		return Pong{}, err
	}

	pong := Pong{Lineage: lineageFromProto(reply.GetLineage()), IsBlank: reply.GetBlank()}
	pong.Lineage.Cluster = reply.GetCluster() // earlier releases send only this
	if reply.WallNanos != nil {
		pong.Wall = time.Unix(0, reply.GetWallNanos())
	}

	switch own := p.Placement.Now().Lineage(); {
	case own.IsOtherCluster(pong.Lineage):
		return pong, fmt.Errorf("ping %s: it belongs to another cluster, started with other members, "+
			"partitions or replicas: %w", to, store.ErrInvalid)
	case areRelated(own, pong.Lineage):
		compareDisks(ctx, disks, to, reply.GetDisks())
	}
	return pong, nil
}

// Ping fails if the node accepts no more writes, so that others send them to a fallback node.
func (p peerServer) Ping(ctx context.Context, r *storepb.PingRequest) (*storepb.PingReply, error) {
	return handlePeerCall(ctx, p.s, opPing, func(ctx context.Context) (*storepb.PingReply, error) {
		if disk, ok := p.s.Local.(store.HealthReporter); ok && disk.Healthy() != nil {
			return nil, disk.Healthy()
		}

		from, own := store.NodeID(r.GetFrom()), p.s.Placement.Now().Lineage()
		if areRelated(own, lineageFromProto(r.GetLineage())) {
			compareDisks(ctx, p.s.Disks, from, r.GetDisks())
		}

		disk := p.s.DescribeDisk()
		reply := &storepb.PingReply{
			Id: string(p.s.Self), Cluster: own.Cluster, Process: p.s.Process,
			LayoutId: disk.LayoutID, IntactAt: disk.IntactAt, NewNumber: disk.NewNumber, Blank: disk.IsBlank,
			Disks: disksToProto(p.s.Disks, from), Lineage: lineageToProto(own),
		}
		if r.GetClock() && p.s.Wall != nil {
			reply.WallNanos = new(p.s.Wall().UnixNano())
		}
		return reply, nil
	})
}

// areRelated reports whether two nodes have joined one cluster, so that each may believe what the
// other knows about its disk.
func areRelated(a, b transition.Lineage) bool {
	return a.Cluster != 0 && b.Cluster != 0 && !a.Contradicts(b)
}

// AskAboutDisk asks a node of any cluster about its disk. It fails if the node accepts no writes.
func AskAboutDisk(ctx context.Context, conn grpc.ClientConnInterface, to store.NodeID) (trust.PeerDisk, error) {
	reply, err := ping(ctx, conn, to, &storepb.PingRequest{Clock: true}) // marks it as no probe
	return trust.PeerDisk{
		LayoutID: reply.GetLayoutId(), IntactAt: reply.GetIntactAt(), NewNumber: reply.GetNewNumber(),
		IsBlank: reply.GetBlank(),
	}, err
}

func ping(
	ctx context.Context, conn grpc.ClientConnInterface, to store.NodeID, r *storepb.PingRequest, o ...grpc.CallOption,
) (*storepb.PingReply, error) {
	if conn == nil {
		return nil, fmt.Errorf("ping %s: %w", to, store.ErrDown)
	}

	reply, err := storepb.NewPeerClient(conn).Ping(ctx, r, o...)
	switch {
	case err != nil:
		return nil, fmt.Errorf("ping %s: %w", to, rpc.Decode(err))
	case reply.GetId() != string(to):
		return nil, fmt.Errorf("ping %s: %q answered, check the addresses: %w", to, reply.GetId(), store.ErrInvalid)
	}
	return reply, nil
}

func lineageToProto(l transition.Lineage) *storepb.Lineage {
	return &storepb.Lineage{Cluster: l.Cluster, Settled: l.Settled.Number, SettledId: l.Settled.ID}
}

func lineageFromProto(l *storepb.Lineage) transition.Lineage {
	return transition.Lineage{
		Cluster: l.GetCluster(), Settled: transition.Stamp{Number: l.GetSettled(), ID: l.GetSettledId()},
	}
}
