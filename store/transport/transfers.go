package transport

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"cartwheel/store"
	"cartwheel/store/gossip"
	"cartwheel/store/ring"
	"cartwheel/store/rpc"
	"cartwheel/store/storage"
	"cartwheel/store/storepb"
	"cartwheel/store/transfer"
	"cartwheel/store/version"
)

// Limits of Fetch and HandOver.
const (
	fetchKeysMax      = 1024
	fetchSizeBytesMax = 1 << 20 // no further record is added to a reply of this size
)

// Bulk is the part of this node's storage that transfers use.
type Bulk interface {
	State(ctx context.Context, p ring.Partition, key store.Key) (storage.State, error)
	MergeAll(ctx context.Context, p ring.Partition, states []storage.State) (changed int, err error)
}

// Fetch returns a node's own records of some keys of a partition, as many as fit into one reply.
// The keys must ascend.
func (p *Peers) Fetch(
	ctx context.Context, from store.NodeID, part ring.Partition, keys []store.Key,
) ([]transfer.Fetched, error) {
	return p.fetch(ctx, from, keys, &storepb.FetchRequest{Partition: uint32(part)})
}

// FetchPruned is like Fetch, but may return only the pruned entries of the records.
func (p *Peers) FetchPruned(
	ctx context.Context, from store.NodeID, part ring.Partition, keys []store.Key,
) ([]transfer.Fetched, error) {
	return p.fetch(ctx, from, keys, &storepb.FetchRequest{Partition: uint32(part), OnlyPruned: true})
}

func (p *Peers) fetch(
	ctx context.Context, from store.NodeID, keys []store.Key, r *storepb.FetchRequest,
) (out []transfer.Fetched, err error) {
	err = p.read(ctx, from, func(ctx context.Context, c storepb.PeerClient) error {
		r.Stamp = p.currentStamp()
		for _, k := range keys[:min(len(keys), fetchKeysMax)] {
			r.Keys = append(r.Keys, []byte(k))
		}

		reply, err := c.Fetch(ctx, r)
		if err != nil {
			return err
		}

		for _, b := range reply.GetStates() {
			f := transfer.Fetched{SizeBytes: len(b)}
			if f.Set, err = version.DecodeSet(b); err != nil {
				return fmt.Errorf("%w: %w", store.ErrInvalid, err)
			}
			out = append(out, f)
		}

		for _, i := range reply.GetDamaged() {
			if int(i) >= len(out) {
				return fmt.Errorf("record %d of %d is damaged: %w", i, len(out), store.ErrInvalid)
			}
			out[i].Damaged = true
		}

		pruned, err := retiredFromProto(reply.GetPruned())
		if err != nil {
			return err
		}

		for i := range out {
			if len(pruned) > 0 && pruned[0].Key == keys[i] {
				out[i].Pruned, pruned = pruned[0].Entries, pruned[1:]
			}
		}
		return nil
	})
	return out, err
}

// HandOver merges records of a partition into those of a node that owns it. The keys must ascend.
// When HandOver returns, the result is on disk there.
func (p *Peers) HandOver(ctx context.Context, to store.NodeID, part ring.Partition, states []storage.State) error {
	return p.call(ctx, to, p.opts.Timeout, func(ctx context.Context, c storepb.PeerClient) error {
		r := &storepb.HandOverRequest{From: string(p.opts.Self), Partition: uint32(part)}
		for _, s := range states {
			r.States = append(r.States, &storepb.KeyState{
				Key:   []byte(s.Key),
				State: stateToProto(s.Set), Pruned: storage.EncodeEntries(s.Pruned),
			})
		}
		_, err := c.HandOver(ctx, r)
		return err
	})
}

func (p peerServer) Fetch(ctx context.Context, r *storepb.FetchRequest) (*storepb.FetchReply, error) {
	return handlePeerCall(ctx, p.s, "fetch", func(ctx context.Context) (*storepb.FetchReply, error) {
		h, err := p.checkLayoutStamp(r.GetStamp())
		if err != nil {
			return nil, err
		}
		if len(r.GetKeys()) > fetchKeysMax {
			return nil, fmt.Errorf("fetch %d keys, %d at most: %w", len(r.GetKeys()), fetchKeysMax, store.ErrInvalid)
		}

		reply, size := &storepb.FetchReply{}, 0
		for _, k := range r.GetKeys() {
			key := store.Key(k)
			if got := h.Newest().Layout.Partition(key); uint32(got) != r.GetPartition() {
				return nil, fmt.Errorf("fetch %q: it belongs to partition %d, not %d: %w",
					key, got, r.GetPartition(), store.ErrInvalid)
			}

			s, err := p.s.Local.State(ctx, ring.Partition(r.GetPartition()), key)
			if errors.Is(err, store.ErrCorrupt) {
				reply.Damaged = append(reply.Damaged, uint32(len(reply.States)))
			} else if err != nil {
				return nil, err
			}
			if len(s.Pruned) > 0 {
				reply.Pruned = append(reply.Pruned, retiredToProto([]storage.Retired{{Key: key, Entries: s.Pruned}})...)
			}

			var state []byte
			if !r.GetOnlyPruned() {
				state = stateToProto(s.Set)
			}
			reply.States = append(reply.States, state)
			if size += len(state) + len(storage.EncodeEntries(s.Pruned)); size >= p.s.BatchBytes {
				break
			}
		}
		return reply, nil
	})
}

// HandOver accepts records from another node, even if that was removed: its records may be the
// only copies of acknowledged writes, and merging them does no harm.
func (p peerServer) HandOver(ctx context.Context, r *storepb.HandOverRequest) (*storepb.HandOverReply, error) {
	return handlePeerCall(ctx, p.s, "handover", func(ctx context.Context) (*storepb.HandOverReply, error) {
		if err := p.s.Arrived(ctx, proto.Size(r)); err != nil {
			return nil, err
		}
		h, end := p.s.Placement.Join()
		defer end()

		part := ring.Partition(r.GetPartition())
		if !h.Joined() || !h.Owns(p.s.Self, part) {
			return nil, fmt.Errorf("partition %d of %s is handed to %s: %w",
				part, r.GetFrom(), p.s.Self, store.ErrNotOwner)
		}
		if from := store.NodeID(r.GetFrom()); !h.WasInLastSweep(from) {
			return nil, fmt.Errorf(
				"%s was no longer a member when tombstones were collected by version %d: its data may include deleted values: %w", from, h.Swept(), store.ErrNotMember)
		}

		var states []storage.State
		for _, s := range r.GetStates() {
			key := store.Key(s.GetKey())
			set, setErr := version.DecodeSet(s.GetState())
			pruned, prunedErr := storage.DecodeEntries(s.GetPruned())
			if err := errors.Join(setErr, prunedErr); err != nil {
				return nil, fmt.Errorf("hand over %q: %w: %w", key, store.ErrInvalid, err)
			}
			if h.Newest().Layout.Partition(key) != part {
				return nil, fmt.Errorf("hand over %q: it does not belong to partition %d: %w",
					key, part, store.ErrInvalid)
			}
			states = append(states, storage.State{Key: key, Set: set, Pruned: pruned})
		}

		if _, err := p.s.Local.MergeAll(ctx, part, states); err != nil {
			return nil, err
		}
		return &storepb.HandOverReply{}, nil
	})
}

// Gossiper handles gossip from other nodes.
type Gossiper interface {
	Receive(ctx context.Context, m gossip.Message) (gossip.Message, error)
}

// A GossipPeers sends gossip to nodes by their addresses, whether or not they seem to be up.
type GossipPeers struct{ Dial MemberDialer }

// A MemberDialer returns the connection to a node, or nil if there is no such node. The id or the
// address may be empty; if there is an address, only that counts. It does not block.
type MemberDialer func(store.Member) grpc.ClientConnInterface

// Gossip exchanges messages with a node.
func (g GossipPeers) Gossip(ctx context.Context, to store.Member, m gossip.Message) (gossip.Message, error) {
	conn := g.Dial(to)
	if conn == nil {
		return gossip.Message{}, fmt.Errorf("gossip with %s at %q: %w", to.ID, to.Address, store.ErrDown)
	}
	reply, err := storepb.NewPeerClient(conn).Gossip(ctx,
		&storepb.GossipRequest{From: rpc.MemberToProto(m.From), Digest: m.Digest, History: m.History})
	if err != nil {
		return gossip.Message{}, fmt.Errorf("gossip with %s at %q: %w", to.ID, to.Address, rpc.Decode(err))
	}
	return gossip.Message{
		From: rpc.MemberOf(reply.GetFrom()), Digest: reply.GetDigest(),
		History: reply.GetHistory(),
	}, nil
}

func (p peerServer) Gossip(ctx context.Context, r *storepb.GossipRequest) (*storepb.GossipReply, error) {
	return handlePeerCall(ctx, p.s, opGossip, func(ctx context.Context) (*storepb.GossipReply, error) {
		m, err := p.s.Gossip.Receive(ctx, gossip.Message{
			From:   rpc.MemberOf(r.GetFrom()),
			Digest: r.GetDigest(), History: r.GetHistory(),
		})
		if err != nil {
			return nil, err
		}
		return &storepb.GossipReply{From: rpc.MemberToProto(m.From), Digest: m.Digest, History: m.History}, nil
	})
}
