package transport

import (
	"context"

	"cartwheel/store/admin"
	"cartwheel/store/membership"
	"cartwheel/store/ring/transition"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// Membership is the part of the Admin service that is about the members of the cluster.
type Membership interface {
	Members(ctx context.Context) (admin.Members, error)
	Stage(ctx context.Context, wishes []membership.Wish) (admin.Plan, error)
	Plan(ctx context.Context) (admin.Plan, error)
	Commit(ctx context.Context, number uint64) (transition.Stamp, error)
	Abort(ctx context.Context, number uint64) (uint64, error)
	Transfers(ctx context.Context) (admin.Transfers, error)
}

func (a adminServer) Members(ctx context.Context, _ *storepb.MembersRequest) (*storepb.MembersReply, error) {
	return runHandler(a.s, func() (*storepb.MembersReply, error) {
		m, err := a.s.Membership.Members(ctx)
		return rpc.MembersToProto(m), err
	})
}

func (a adminServer) Stage(ctx context.Context, r *storepb.StageRequest) (*storepb.PlanReply, error) {
	return runHandler(a.s, func() (*storepb.PlanReply, error) {
		p, err := a.s.Membership.Stage(ctx, rpc.WishesFromProto(r.GetWishes()))
		return rpc.PlanToProto(p), err
	})
}

func (a adminServer) Plan(ctx context.Context, _ *storepb.PlanRequest) (*storepb.PlanReply, error) {
	return runHandler(a.s, func() (*storepb.PlanReply, error) {
		p, err := a.s.Membership.Plan(ctx)
		return rpc.PlanToProto(p), err
	})
}

func (a adminServer) Commit(ctx context.Context, r *storepb.CommitRequest) (*storepb.CommitReply, error) {
	return runHandler(a.s, func() (*storepb.CommitReply, error) {
		v, err := a.s.Membership.Commit(ctx, r.GetNumber())
		return &storepb.CommitReply{Number: v.Number, Id: v.ID}, err
	})
}

func (a adminServer) Abort(ctx context.Context, r *storepb.AbortRequest) (*storepb.AbortReply, error) {
	return runHandler(a.s, func() (*storepb.AbortReply, error) {
		number, err := a.s.Membership.Abort(ctx, r.GetNumber())
		return &storepb.AbortReply{Number: number}, err
	})
}

func (a adminServer) Transfers(ctx context.Context, _ *storepb.TransfersRequest) (*storepb.TransfersReply, error) {
	return runHandler(a.s, func() (*storepb.TransfersReply, error) {
		t, err := a.s.Membership.Transfers(ctx)
		return rpc.TransfersToProto(t), err
	})
}
