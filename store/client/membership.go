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
func (a *Admin) Members(ctx context.Context) (Members, error) {
	reply, err := callAdmin(ctx, a, "members", storepb.AdminClient.Members, &storepb.MembersRequest{})
	return rpc.MembersOf(reply), err
}

// Stage adds changes to the plan on the node, all or none, and returns a preview. Nothing takes
// effect until Commit.
func (a *Admin) Stage(ctx context.Context, wishes ...Wish) (Plan, error) {
	r := &storepb.StageRequest{Wishes: rpc.WishesToProto(wishes)}
	reply, err := callAdmin(ctx, a, "stage", storepb.AdminClient.Stage, r)
	return rpc.PlanOf(reply), errorOfChange(err)
}

// Plan returns a preview of the plan on the node.
func (a *Admin) Plan(ctx context.Context) (Plan, error) {
	reply, err := callAdmin(ctx, a, "plan", storepb.AdminClient.Plan, &storepb.PlanRequest{})
	return rpc.PlanOf(reply), err
}

// Commit commits the plan on the node as the given layout version, which must be the next one.
// When Commit returns, the version is on the node's disk. If no answer arrived the commit may
// still have succeeded: check Members before you try again.
func (a *Admin) Commit(ctx context.Context, number uint64) (transition.Stamp, error) {
	reply, err := callAdmin(ctx, a, "commit", storepb.AdminClient.Commit, &storepb.CommitRequest{Number: number})
	return transition.Stamp{Number: reply.GetNumber(), ID: reply.GetId()}, errorOfChange(err)
}

// Abort deletes the plan on the node and returns 0. If there is none, it aborts the pending change
// by a new version with that number, and returns the number.
func (a *Admin) Abort(ctx context.Context, number uint64) (back uint64, err error) {
	reply, err := callAdmin(ctx, a, "abort", storepb.AdminClient.Abort, &storepb.AbortRequest{Number: number})
	return reply.GetNumber(), errorOfChange(err)
}

// Transfers returns what the node copies, hands over and deletes because the layout changes.
func (a *Admin) Transfers(ctx context.Context) (Transfers, error) {
	reply, err := callAdmin(ctx, a, "transfers", storepb.AdminClient.Transfers, &storepb.TransfersRequest{})
	return rpc.TransfersOf(reply), err
}
