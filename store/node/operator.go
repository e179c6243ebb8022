package node

import (
	"context"
	"fmt"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/membership"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
)

// A membershipAdmin implements the part of the Admin service that changes the members.
type membershipAdmin struct{ n *Node }

// Members returns the current and future members.
func (a membershipAdmin) Members(context.Context) (admin.Members, error) {
	n, h := a.n, a.n.placement.Now()
	out := admin.Members{
		Node: n.config.ID, Cluster: h.Cluster(), Waiting: n.gossip.Waiting(),
		Removed: h.Removed(), Forked: map[store.NodeID]string{},
	}

	for id, err := range n.gossip.Forked() {
		out.Forked[id] = err.Error()
	}
	if !h.Joined() {
		return out, nil
	}

	out.Read = h.Read().Number
	out.Step, out.WaitsFor = h.Pending()
	for _, v := range h.Live() {
		stamp := transition.Stamp{Number: v.Number, ID: v.ID}
		out.Live = append(out.Live, admin.LiveVersion{Stamp: stamp, Kind: v.Kind.String()})
	}

	from, to := h.Oldest().Layout, h.Newest().Layout
	for _, s := range ring.Shares(from, to) {
		out.Nodes = append(out.Nodes, admin.MemberState{
			Role: s.Role, State: memberState(h, s.ID), Owns: s.Before, WillOwn: s.After,
			Up: s.ID == n.config.ID || n.detector.Up(s.ID), Notes: h.Notes(s.ID),
		})
	}
	return out, nil
}

func memberState(h transition.History, id store.NodeID) string {
	_, was := h.Oldest().Layout.Member(id)
	_, will := h.Newest().Layout.Member(id)
	switch {
	case h.Fenced(id):
		return "removed by force"
	case !will:
		return "leaving"
	case !was:
		return "joining"
	}
	return "member"
}

// Stage adds membership changes to the plan.
func (a membershipAdmin) Stage(ctx context.Context, wishes []membership.Wish) (admin.Plan, error) {
	v, err := a.n.members.planner.Stage(wishes)
	return a.planFromPreview(ctx, v, err)
}

// Plan returns a preview of the plan.
func (a membershipAdmin) Plan(ctx context.Context) (admin.Plan, error) {
	v, err := a.n.members.planner.Preview()
	return a.planFromPreview(ctx, v, err)
}

func (a membershipAdmin) planFromPreview(ctx context.Context, v membership.Preview, err error) (admin.Plan, error) {
	if err != nil {
		return admin.Plan{}, err
	}
	p := admin.Plan{
		Number: v.Number, Wishes: v.Wishes, Shares: ring.Shares(v.From, v.To),
		Moves: ring.Moves(v.From, v.To), Replicas: v.To.Partitions() * v.To.Replicas(),
	}
	size, err := a.estimatePartitionBytes(ctx, v.From)
	p.Bytes = size * uint64(len(p.Moves))
	return p, err
}

// estimatePartitionBytes estimates the size of a partition from those that the node owns.
func (a membershipAdmin) estimatePartitionBytes(ctx context.Context, l *ring.Layout) (uint64, error) {
	record, err := a.n.disk.MeanRecordBytes(ctx)
	if err != nil {
		return 0, err
	}

	owned, keys := uint64(0), uint64(0)
	for p := range ring.Partition(l.Partitions()) {
		if l.Owns(a.n.config.ID, p) {
			owned++
		}
	}

	for _, t := range a.n.disk.Trees(func(p ring.Partition) bool {
		return int(p) < l.Partitions() && l.Owns(a.n.config.ID, p)
	}) {
		keys += uint64(t.Keys)
	}

	if owned == 0 {
		return 0, nil
	}
	return record * keys / owned, nil
}

// Commit makes the plan a version of the layout.
func (a membershipAdmin) Commit(ctx context.Context, number uint64) (transition.Stamp, error) {
	v, err := a.n.members.planner.Commit(ctx, number)
	return transition.Stamp{Number: v.Number, ID: v.ID}, err
}

// Abort deletes the plan, or aborts the pending change.
func (a membershipAdmin) Abort(ctx context.Context, number uint64) (uint64, error) {
	if !a.n.placement.Now().Joined() {
		return 0, fmt.Errorf("abort: %s has not joined a cluster: %w", a.n.config.ID, store.ErrNotMember)
	}
	return a.n.members.planner.Abort(ctx, number)
}

// Transfers returns what the node copies, hands over and deletes.
func (a membershipAdmin) Transfers(context.Context) (admin.Transfers, error) {
	t := a.n.members.transfers
	out := admin.Transfers{Node: a.n.config.ID, Keys: t.Stats(), Hints: a.n.disk.Stats().Hints}
	for _, tree := range t.Foreign() {
		out.Held += uint64(tree.Keys)
	}
	w, busy, lastErr := t.Progress()
	if busy {
		out.Work = append(out.Work, w)
	}
	if lastErr != nil {
		out.Trouble = lastErr.Error()
	}
	return out, nil
}
