package transport

import (
	"context"
	"fmt"

	"google.golang.org/grpc"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// A Lister is a [Coordinator] that can list keys. With any other coordinator, the server refuses
// listings.
type Lister interface {
	List(ctx context.Context, prefix, after store.Key, limit int) (store.KeyPage, error)
}

// A KeyLister is a [Local] that lists its keys for other nodes.
type KeyLister interface {
	Keys(ctx context.Context, want storage.KeyRange) (storage.KeyPage, error)
}

// keyListingServer implements the service for listings.
type keyListingServer struct {
	storepb.UnimplementedKeysServer
	s *Server
}

func (k keyListingServer) List(ctx context.Context, r *storepb.ListRequest) (*storepb.ListReply, error) {
	return handleCoordinatorCall(ctx, k.s, "list", func(ctx context.Context) (*storepb.ListReply, error) {
		lister, ok := k.s.Coordinator.(Lister)
		if !ok {
			return nil, fmt.Errorf("%s lists no keys: %w", k.s.Self, store.ErrInvalid)
		}
		page, err := lister.List(ctx, store.Key(r.GetPrefix()), store.Key(r.GetAfter()), int(r.GetLimit()))
		if err != nil {
			return nil, err
		}
		reply := &storepb.ListReply{Next: []byte(page.Next)}
		for _, key := range page.Keys {
			reply.Keys = append(reply.Keys, []byte(key))
		}
		return reply, nil
	})
}

// Keys lists keys of a node's own records.
func (p *Peers) Keys(
	ctx context.Context, at transition.Stamp, peer store.NodeID, want storage.KeyRange,
) (page storage.KeyPage, err error) {
	r := &storepb.ReplicaListRequest{
		Stamp: p.stampToProto(at), Prefix: []byte(want.Prefix), After: []byte(want.After),
		Limit: uint32(want.Limit),
	}
	for _, part := range want.Partitions {
		r.Partitions = append(r.Partitions, uint32(part))
	}

	err = p.callAndNotifyDetector(ctx, peer, onlyReads, p.opts.Timeout, func(
		ctx context.Context, conn grpc.ClientConnInterface,
	) error {
		reply, err := storepb.NewPeerKeysClient(conn).ReplicaList(ctx, r)
		if err != nil {
			return err
		}
		page.More = reply.GetMore()
		for _, part := range reply.GetUnreadable() {
			page.Unreadable = append(page.Unreadable, ring.Partition(part))
		}
		for _, s := range reply.GetStates() {
			set, err := version.DecodeSet(s.GetState())
			if err != nil {
				return err
			}
			page.States = append(page.States, storage.State{Key: store.Key(s.GetKey()), Set: set})
		}
		return nil
	})
	return page, err
}

// peerKeyListingServer implements the service for listings of other nodes.
type peerKeyListingServer struct {
	storepb.UnimplementedPeerKeysServer
	s *Server
}

func (p peerKeyListingServer) ReplicaList(
	ctx context.Context, r *storepb.ReplicaListRequest,
) (*storepb.ReplicaListReply, error) {
	return handlePeerCall(ctx, p.s, "replicalist", func(ctx context.Context) (*storepb.ReplicaListReply, error) {
		h, err := peerServer{s: p.s}.checkLayoutStamp(r.GetStamp())
		if err != nil {
			return nil, err
		}

		local, ok := p.s.Local.(KeyLister)
		if limit := r.GetLimit(); !ok || limit > store.PageKeysMax {
			return nil, fmt.Errorf("list %d keys of %s: %w", limit, p.s.Self, store.ErrInvalid)
		}

		want := storage.KeyRange{
			Prefix: store.Key(r.GetPrefix()), After: store.Key(r.GetAfter()),
			Limit: int(r.GetLimit()),
		}
		for _, part := range r.GetPartitions() {
			if q := h.Newest().Layout.Partitions(); part >= uint32(q) {
				return nil, fmt.Errorf("keys of partition %d of %d: %w", part, q, store.ErrInvalid)
			}
			want.Partitions = append(want.Partitions, ring.Partition(part))
		}

		page, err := local.Keys(ctx, want)
		if err != nil {
			return nil, err
		}

		reply := &storepb.ReplicaListReply{More: page.More}
		for _, s := range page.States {
			reply.States = append(reply.States, &storepb.KeyState{Key: []byte(s.Key), State: stateToProto(s.Set)})
		}

		for _, part := range page.Unreadable {
			reply.Unreadable = append(reply.Unreadable, uint32(part))
		}
		return reply, nil
	})
}
