package transport

import (
	"context"
	"errors"
	"fmt"

	"cartwheel/store"
	"cartwheel/store/ring/transition"
	"cartwheel/store/rpc"
	"cartwheel/store/storage"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// peerServer implements the service for other nodes.
type peerServer struct {
	storepb.UnimplementedPeerServer
	s *Server
}

func (p peerServer) Forward(ctx context.Context, r *storepb.ForwardRequest) (*storepb.PutReply, error) {
	return handleCoordinatorCall(ctx, p.s, "forward", func(ctx context.Context) (*storepb.PutReply, error) {
		from := r.GetStamp().GetFrom()
		if p.s.Placement.Now().Fenced(store.NodeID(from)) {
			return nil, fmt.Errorf("forward from %s, which was removed: %w", from, store.ErrNotMember)
		}
		var w store.Write
		var err error
		switch {
		case r.GetPut() != nil:
			w, err = rpc.PutOf(r.GetPut())
		case r.GetDelete() != nil:
			w, err = rpc.DeleteOf(r.GetDelete())
		default:
			err = fmt.Errorf("forward from %s: no write in it: %w", from, store.ErrInvalid)
		}
		return serveWrite(ctx, w, err, p.s.Coordinator.Forwarded)
	})
}

// checkLayoutStamp refuses requests of nodes that were removed, and requests that began under a
// layout that is no longer in use: they would miss newer writes.
func (p peerServer) checkLayoutStamp(s *storepb.Stamp) (transition.History, error) {
	h := p.s.Placement.Now()
	from := store.NodeID(s.GetFrom())
	switch {
	case !h.Joined():
		return h, fmt.Errorf("%s has not joined a cluster: %w", p.s.Self, store.ErrNotMember)
	case h.Fenced(from):
		return h, fmt.Errorf("asked by %s, which was removed: %w", from, store.ErrNotMember)
	case !h.Serves(s.GetVersion(), s.GetId()):
		return h, fmt.Errorf("%s uses version %d of the layout, %s is at %d: %w",
			from, s.GetVersion(), p.s.Self, h.Newest().Number, store.ErrWrongRing)
	case h.Outdated(p.s.Self, s.GetSwept()):
		if p.s.Behind != nil {
			p.s.Behind(from) // gossip then reveals the rollback to this node and its operator
		}
		return h, fmt.Errorf(
			"%s has not taken part in the sweep of version %d, which %s knows: its data may include deleted values: %w",
			p.s.Self, s.GetSwept(), from, store.ErrWrongRing)
	case s.GetVersion() > h.Newest().Number && p.s.Behind != nil:
		p.s.Behind(from)
	}

	if s.GetSettled() > h.Newest().Number { // no version settles without all members
		return h, fmt.Errorf("%s has missed version %d of the layout, so its disk may be old: %w",
			p.s.Self, s.GetSettled(), store.ErrWrongRing)
	}
	return h, nil
}

func (p peerServer) ReplicaGet(ctx context.Context, r *storepb.ReplicaGetRequest) (*storepb.ReplicaGetReply, error) {
	return handlePeerCall(ctx, p.s, "replicaget", func(ctx context.Context) (*storepb.ReplicaGetReply, error) {
		h, err := p.checkLayoutStamp(r.GetStamp())
		if err != nil {
			return nil, err
		}

		from := store.NodeID(r.GetStamp().GetFrom())
		p.s.Disks.CompareDisks(ctx, from, 0, r.GetFirstDisk())
		_, firstDisk := p.s.Disks.DiskNumbers(from)

		key := store.Key(r.GetKey())
		get := p.s.Local.Get
		if r.GetRecall() {
			get = p.s.Local.Recall
		}
		set, err := get(ctx, h.Newest().Layout.Partition(key), key)
		if e, ok := errors.AsType[*storage.RefillError](err); ok && r.GetAcceptsRefill() {
			refill := &storepb.Refill{Partition: uint32(e.Partition), Stale: true}
			return &storepb.ReplicaGetReply{State: stateToProto(e.Set), Refill: refill, FirstDisk: firstDisk}, nil
		}
		if err != nil {
			return nil, err
		}

		disk, ok := p.s.Local.(store.HealthReporter)
		return &storepb.ReplicaGetReply{
			State: stateToProto(set), ReadOnly: ok && disk.Healthy() != nil, FirstDisk: firstDisk,
		}, nil
	})
}

func (p peerServer) ReplicaMerge(
	ctx context.Context, r *storepb.ReplicaMergeRequest,
) (*storepb.ReplicaMergeReply, error) {
	return handlePeerCall(ctx, p.s, "replicamerge", func(ctx context.Context) (*storepb.ReplicaMergeReply, error) {
		if store.RequestOf(ctx) == "" { // no request id: a hint or a repair
			if err := p.s.Arrived(ctx, len(r.GetState())); err != nil {
				return nil, err
			}
		}

		_, end := p.s.Placement.Join() // must come before the check of the stamp
		defer end()

		h, err := p.checkLayoutStamp(r.GetStamp())
		if err != nil {
			return nil, err
		}

		key, hintFor := store.Key(r.GetKey()), store.NodeID(r.GetHintFor())
		part := h.Newest().Layout.Partition(key)
		owner := hintFor
		if owner == "" {
			owner = p.s.Self
		}

		// This node must own the key, unless the sender knows a newer layout. Otherwise nodes
		// with different layouts would store a key on nodes that never compare their data.
		if r.GetStamp().GetVersion() <= h.Newest().Number && !h.Owns(owner, part) {
			return nil, fmt.Errorf("merge %q for %s on %s: %w", key, owner, p.s.Self, store.ErrNotOwner)
		}
		if hintFor == p.s.Self {
			hintFor = ""
		}

		if hintFor != "" {
			// Storing a hint counts as a write. So once this node has acked a layout without
			// itself, no more hints can arrive.
			h, end := p.s.Placement.Write()
			defer end()
			if !h.Stays(p.s.Self) {
				return nil, fmt.Errorf("keep a hint of %q for %s on %s, which is to leave or has left: %w",
					key, hintFor, p.s.Self, store.ErrNotMember)
			}
		}

		set, err := version.DecodeSet(r.GetState())
		if err != nil {
			return nil, fmt.Errorf("merge %q: %w: %w", key, store.ErrInvalid, err)
		}

		merge := p.s.Local.Merge
		if r.GetBuffered() {
			merge = p.s.Local.Buffer
		}
		if _, err := merge(ctx, part, key, hintFor, set); err != nil {
			return nil, err
		}
		return &storepb.ReplicaMergeReply{}, nil
	})
}

// stateToProto encodes a set. The zero Set has no bytes.
func stateToProto(s version.Set) []byte {
	if s.IsZero() {
		return nil
	}
	return s.Encode()
}
