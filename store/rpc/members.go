package rpc

import (
	"slices"
	"strings"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/membership"
	"cartwheel/store/ring"
	"cartwheel/store/storepb"
)

// MembersToProto converts the members.
func MembersToProto(m admin.Members) *storepb.MembersReply {
	reply := &storepb.MembersReply{
		Node: string(m.Node), Cluster: m.Cluster, Read: m.Read,
		Removed: NamesToProto(m.Removed), Step: m.Step, WaitsFor: NamesToProto(m.WaitsFor),
	}
	for _, v := range m.Live {
		reply.Live = append(reply.Live, &storepb.MembersReply_Version{Number: v.Number, Id: v.ID, Kind: v.Kind})
	}

	for _, n := range m.Nodes {
		reply.Nodes = append(reply.Nodes, &storepb.MembersReply_Node{
			Role:      roleToProto(n.Role),
			State:     n.State,
			Owns:      uint32(n.Owns),
			WillOwn:   uint32(n.WillOwn),
			Up:        n.Up,
			Acked:     n.Acked,
			Synced:    n.Synced,
			SyncAcked: n.SyncAcked,
		})
	}

	for _, w := range m.Waiting {
		reply.Waiting = append(reply.Waiting, MemberToProto(w))
	}

	for n, text := range m.Forked {
		reply.Forked = append(reply.Forked, &storepb.MembersReply_Fork{Node: string(n), Error: text})
	}

	slices.SortFunc(reply.Forked, func(x, y *storepb.MembersReply_Fork) int {
		return strings.Compare(x.GetNode(), y.GetNode())
	})
	return reply
}

// MembersOf converts a reply of Members.
func MembersOf(r *storepb.MembersReply) admin.Members {
	m := admin.Members{
		Node:     store.NodeID(r.GetNode()),
		Cluster:  r.GetCluster(),
		Read:     r.GetRead(),
		Removed:  nodeIDsFromProto(r.GetRemoved()),
		Step:     r.GetStep(),
		WaitsFor: nodeIDsFromProto(r.GetWaitsFor()),
		Forked:   map[store.NodeID]string{},
	}

	for _, v := range r.GetLive() {
		m.Live = append(m.Live, admin.LiveVersion{
			Number: v.GetNumber(), ID: v.GetId(),
			Kind: v.GetKind(),
		})
	}

	for _, n := range r.GetNodes() {
		m.Nodes = append(m.Nodes, admin.MemberState{
			Role:    roleFromProto(n.GetRole()),
			State:   n.GetState(),
			Owns:    int(n.GetOwns()),
			WillOwn: int(n.GetWillOwn()),
			Up:      n.GetUp(),
			Acked:   n.GetAcked(), Synced: n.GetSynced(), SyncAcked: n.GetSyncAcked(),
		})
	}

	for _, w := range r.GetWaiting() {
		m.Waiting = append(m.Waiting, MemberOf(w))
	}

	for _, f := range r.GetForked() {
		m.Forked[store.NodeID(f.GetNode())] = f.GetError()
	}
	return m
}

// WishesToProto converts wishes. Capacities must be valid in package ring.
func WishesToProto(wishes []membership.Wish) (out []*storepb.Wish) {
	for _, w := range wishes {
		out = append(out, &storepb.Wish{
			Kind: storepb.Wish_Kind(w.Kind), Node: string(w.Node), Other: string(w.Other),
			Address: w.Address, Zone: w.Zone, Capacity: countToProto(w.Capacity),
		})
	}
	return out
}

// WishesFromProto converts wishes.
func WishesFromProto(wishes []*storepb.Wish) (out []membership.Wish) {
	for _, w := range wishes {
		out = append(out, membership.Wish{
			Kind:     enumFromProto[membership.Kind](w.GetKind()),
			Node:     store.NodeID(w.GetNode()),
			Other:    store.NodeID(w.GetOther()),
			Address:  w.GetAddress(),
			Zone:     w.Zone,
			Capacity: int(w.GetCapacity()), // nil: no change
		})
	}
	return out
}

// PlanToProto converts a plan.
func PlanToProto(p admin.Plan) *storepb.PlanReply {
	reply := &storepb.PlanReply{
		Number: p.Number, Wishes: WishesToProto(p.Wishes),
		Replicas: uint32(p.Replicas), Bytes: p.Bytes,
	}
	for _, s := range p.Shares {
		reply.Shares = append(reply.Shares, &storepb.PlanReply_Share{
			Role: roleToProto(s.Role), Before: uint32(s.Before), After: uint32(s.After),
			Gains: uint32(s.Gains), Drops: uint32(s.Drops),
		})
	}

	for _, m := range p.Moves {
		reply.Moves = append(reply.Moves, &storepb.PlanReply_Move{
			Partition: uint32(m.Partition),
			To:        string(m.To), From: NamesToProto(m.From),
		})
	}
	return reply
}

// PlanOf converts a reply of Stage or Plan.
func PlanOf(r *storepb.PlanReply) admin.Plan {
	p := admin.Plan{
		Number: r.GetNumber(), Wishes: WishesFromProto(r.GetWishes()),
		Replicas: int(r.GetReplicas()), Bytes: r.GetBytes(),
	}
	for _, s := range r.GetShares() {
		p.Shares = append(p.Shares, ring.Share{
			Role: roleFromProto(s.GetRole()), Before: int(s.GetBefore()), After: int(s.GetAfter()),
			Gains: int(s.GetGains()), Drops: int(s.GetDrops()),
		})
	}

	for _, m := range r.GetMoves() {
		p.Moves = append(p.Moves, ring.Move{
			Partition: ring.Partition(m.GetPartition()),
			To:        store.NodeID(m.GetTo()), From: nodeIDsFromProto(m.GetFrom()),
		})
	}
	return p
}

// TransfersToProto converts the work of a node.
func TransfersToProto(t admin.Transfers) *storepb.TransfersReply {
	reply := &storepb.TransfersReply{
		Node:           string(t.Node),
		KeysCopied:     t.Keys.Copied,
		BytesCopied:    t.Keys.CopiedBytes,
		KeysHandedOver: t.Keys.HandedOver,
		KeysDropped:    t.Keys.Dropped,
		KeysDamaged:    t.Keys.Damaged,
		KeysHeld:       t.Held,
		HintsHeld:      t.Hints,
		Trouble:        t.Trouble,
	}

	for _, w := range t.Work {
		reply.Work = append(reply.Work, &storepb.TransfersReply_Work{
			Kind: w.Kind, Version: w.Version, Done: uint32(w.Done), All: uint32(w.All),
			Partition: uint32(w.Partition), Peer: string(w.Peer),
		})
	}
	return reply
}

// TransfersOf converts a reply of Transfers.
func TransfersOf(r *storepb.TransfersReply) admin.Transfers {
	t := admin.Transfers{
		Node:    store.NodeID(r.GetNode()),
		Held:    r.GetKeysHeld(),
		Hints:   r.GetHintsHeld(),
		Trouble: r.GetTrouble(),
		Keys: admin.TransferStats{
			Copied:      r.GetKeysCopied(),
			CopiedBytes: r.GetBytesCopied(),
			HandedOver:  r.GetKeysHandedOver(),
			Dropped:     r.GetKeysDropped(),
			Damaged:     r.GetKeysDamaged(),
		},
	}

	for _, w := range r.GetWork() {
		t.Work = append(t.Work, admin.Transfer{
			Kind:      w.GetKind(),
			Version:   w.GetVersion(),
			Done:      int(w.GetDone()),
			All:       int(w.GetAll()),
			Partition: ring.Partition(w.GetPartition()),
			Peer:      store.NodeID(w.GetPeer()),
		})
	}
	return t
}

func roleToProto(r ring.Role) *storepb.Role {
	return &storepb.Role{Member: MemberToProto(r.Member), Zone: r.Zone, Capacity: uint32(r.Capacity)}
}

func roleFromProto(r *storepb.Role) ring.Role {
	return ring.Role{Member: MemberOf(r.GetMember()), Zone: r.GetZone(), Capacity: int(r.GetCapacity())}
}

// MemberToProto converts a member.
func MemberToProto(m store.Member) *storepb.Member {
	return &storepb.Member{Id: string(m.ID), Address: m.Address}
}

// MemberOf converts a member.
func MemberOf(m *storepb.Member) store.Member {
	return store.Member{ID: store.NodeID(m.GetId()), Address: m.GetAddress()}
}

// NamesToProto converts names of nodes.
func NamesToProto(nodes []store.NodeID) []string {
	out := make([]string, len(nodes))
	for i, n := range nodes {
		out[i] = string(n)
	}
	return out
}

func nodeIDsFromProto(names []string) []store.NodeID {
	out := make([]store.NodeID, len(names))
	for i, n := range names {
		out[i] = store.NodeID(n)
	}
	return out
}
