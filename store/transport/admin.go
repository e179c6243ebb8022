package transport

import (
	"context"

	"cartwheel/store"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// adminServer implements the Admin service.
type adminServer struct {
	storepb.UnimplementedAdminServer
	s *Server
}

func (a adminServer) ReadReplica(
	ctx context.Context, r *storepb.ReadReplicaRequest,
) (*storepb.ReadReplicaReply, error) {
	return runHandler(a.s, func() (*storepb.ReadReplicaReply, error) {
		c, err := a.s.Inspector.Copy(ctx, store.Key(r.GetKey()))
		return rpc.CopyToProto(c), err
	})
}

func (a adminServer) HintStats(ctx context.Context, _ *storepb.HintStatsRequest) (*storepb.HintStatsReply, error) {
	return runHandler(a.s, func() (*storepb.HintStatsReply, error) {
		stats, err := a.s.Inspector.Hints(ctx)
		return rpc.HintStatsToProto(stats), err
	})
}

func (a adminServer) Status(ctx context.Context, _ *storepb.StatusRequest) (*storepb.StatusReply, error) {
	return runHandler(a.s, func() (*storepb.StatusReply, error) {
		st, err := a.s.Inspector.Status(ctx)
		return rpc.StatusToProto(st), err
	})
}

func (a adminServer) Drain(ctx context.Context, r *storepb.DrainRequest) (*storepb.DrainReply, error) {
	return runHandler(a.s, func() (*storepb.DrainReply, error) {
		d, err := a.s.Inspector.Drain(ctx, !r.GetUndo())
		return rpc.DrainToProto(d), err
	})
}
