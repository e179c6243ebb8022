package client

import (
	"context"

	"cartwheel/store/admin"
	members "cartwheel/store/membership"
	"cartwheel/store/ring/transition"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// Types of membership.
type (
	// Members lists the current and future members, as one node knows them.
	Members = admin.Members
	// Plan shows the effect of the changes staged on a node.
	Plan = admin.Plan
	// Transfers shows what a node copies, hands over and deletes.
	Transfers = admin.Transfers
	// Wish is one staged change in a plan, such as a join or a leave.
	Wish = members.Wish
)

// Kinds of staged change.
const (
	WishJoin        = members.Join
	WishLeave       = members.Leave
	WishReplace     = members.Replace
	WishSet         = members.Set
	WishForceRemove = members.ForceRemove
)

// Members returns the current and future members, the progress of a change, and what it waits for.
func (a *Admin) Members(ctx context.Context) (m Members, err error) {
	err = a.callWithDefiniteError(ctx, "members", func(ctx context.Context, admin storepb.AdminClient) error {
		reply, err := admin.Members(ctx, &storepb.MembersRequest{})
		m = rpc.MembersOf(reply)
		return err
	})
	return m, err
}

// Stage adds changes to the plan on the node, all or none, and returns a preview. Nothing takes
// effect until Commit.
func (a *Admin) Stage(ctx context.Context, wishes ...Wish) (p Plan, err error) {
	err = a.callWithDefiniteError(ctx, "stage", func(ctx context.Context, admin storepb.AdminClient) error {
		reply, err := admin.Stage(ctx, &storepb.StageRequest{Wishes: rpc.WishesToProto(wishes)})
		p = rpc.PlanOf(reply)
		return err
	})
	return p, err
}

// Plan returns a preview of the plan on the node.
func (a *Admin) Plan(ctx context.Context) (p Plan, err error) {
	err = a.callWithDefiniteError(ctx, "plan", func(ctx context.Context, admin storepb.AdminClient) error {
		reply, err := admin.Plan(ctx, &storepb.PlanRequest{})
		p = rpc.PlanOf(reply)
		return err
	})
	return p, err
}

// Commit commits the plan on the node as the given layout version, which must be the next one.
// When Commit returns, the version is on the node's disk. If no answer arrived the commit may
// still have succeeded: check Members before you try again.
func (a *Admin) Commit(ctx context.Context, number uint64) (v transition.Stamp, err error) {
	err = a.callWithDefiniteError(ctx, "commit", func(ctx context.Context, admin storepb.AdminClient) error {
		reply, err := admin.Commit(ctx, &storepb.CommitRequest{Number: number})
		v = transition.Stamp{Number: reply.GetNumber(), ID: reply.GetId()}
		return err
	})
	return v, err
}

// Abort deletes the plan on the node and returns 0. If there is none, it aborts the pending change
// by a new version with that number, and returns the number.
func (a *Admin) Abort(ctx context.Context, number uint64) (back uint64, err error) {
	err = a.callWithDefiniteError(ctx, "abort", func(ctx context.Context, admin storepb.AdminClient) error {
		reply, err := admin.Abort(ctx, &storepb.AbortRequest{Number: number})
		back = reply.GetNumber()
		return err
	})
	return back, err
}

// Transfers returns what the node copies, hands over and deletes because the layout changes.
func (a *Admin) Transfers(ctx context.Context) (t Transfers, err error) {
	err = a.callWithDefiniteError(ctx, "transfers", func(ctx context.Context, admin storepb.AdminClient) error {
		reply, err := admin.Transfers(ctx, &storepb.TransfersRequest{})
		t = rpc.TransfersOf(reply)
		return err
	})
	return t, err
}

func (a *Admin) callWithDefiniteError(
	ctx context.Context, op string, f func(context.Context, storepb.AdminClient) error,
) error {
	if err := a.call(ctx, f); err != nil {
		return &Error{Op: op, Err: err, definite: true}
	}
	return nil
}
