package transport

import (
	"context"
	"fmt"

	"cartwheel/store"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// leavesPerReplyMax is the largest number of leaves in one reply.
const leavesPerReplyMax = 1024

// Trees is the part of this node's storage that gives other nodes access to its hash trees.
type Trees interface {
	TreeRoots(owned func(ring.Partition) bool) []merkle.Root
	TreeGroups(p ring.Partition) merkle.Sums
	TreeSegments(p ring.Partition, group int) merkle.Sums
	TreeLeaves(
		ctx context.Context, p ring.Partition, seg merkle.Segment, after store.Key, limit int,
	) (leaves []merkle.Leaf, more bool, err error)
}

// TreeRoots compares the trees that this node and another one share. sum is the sum of this node's
// roots. If the other node's sum differs, TreeRoots returns its roots.
func (p *Peers) TreeRoots(
	ctx context.Context, from store.NodeID, sum merkle.Sum,
) (equal bool, roots []merkle.Root, err error) {
	err = p.call(ctx, from, p.opts.Timeout, func(ctx context.Context, c storepb.PeerClient) error {
		reply, err := c.TreeRoots(ctx, &storepb.TreeRootsRequest{
			Format: merkle.Format, Sum: sum[:],
			Stamp: p.currentStamp(), Disks: disksToProto(p.opts.Disks, from),
		})
		if err != nil {
			return err
		}

		compareDisks(ctx, p.opts.Disks, from, reply.GetDisks())
		equal = reply.GetEqual()
		for _, r := range reply.GetRoots() {
			sum, err := rpc.SumOf(r.GetSum())
			if err != nil {
				return err
			}
			roots = append(roots, merkle.Root{Tree: r.GetPartition(), Sum: sum})
		}
		return nil
	})
	return equal, roots, err
}

// TreeNodes returns the sums of the groups of a node's tree. If groups are given, it returns the
// sums of their segments instead.
func (p *Peers) TreeNodes(
	ctx context.Context, from store.NodeID, part ring.Partition, groups []int,
) (sums []merkle.Sums, err error) {
	err = p.read(ctx, from, func(ctx context.Context, c storepb.PeerClient) error {
		r := &storepb.TreeNodesRequest{Format: merkle.Format, Partition: uint32(part), Stamp: p.currentStamp()}
		for _, g := range groups {
			r.Groups = append(r.Groups, uint32(g))
		}

		reply, err := c.TreeNodes(ctx, r)
		if err != nil {
			return err
		}

		const size = len(merkle.Sum{})
		b := reply.GetSums()
		if len(b) != max(1, len(groups))*merkle.Fanout*size {
			return fmt.Errorf("%d bytes of sums for %d groups: %w", len(b), len(groups), store.ErrInvalid)
		}

		for ; len(b) > 0; b = b[merkle.Fanout*size:] {
			var children merkle.Sums
			for i := range children {
				children[i] = merkle.Sum(b[i*size:][:size])
			}
			sums = append(sums, children)
		}
		return nil
	})
	return sums, err
}

// TreeLeaves returns up to limit leaves from the given segments of a node's tree, and whether
// there are more. after is a key in the first segment; leaves up to it are left out.
func (p *Peers) TreeLeaves(
	ctx context.Context, from store.NodeID, part ring.Partition, segments []merkle.Segment, after store.Key, limit int,
) (leaves []merkle.Leaf, more bool, err error) {
	err = p.read(ctx, from, func(ctx context.Context, c storepb.PeerClient) error {
		r := &storepb.TreeLeavesRequest{
			Format: merkle.Format, Partition: uint32(part),
			After: []byte(after), Limit: uint32(limit), Stamp: p.currentStamp(),
		}
		for _, s := range segments {
			r.Segments = append(r.Segments, uint32(s))
		}

		reply, err := c.TreeLeaves(ctx, r)
		if err != nil {
			return err
		}

		more = reply.GetMore()
		for _, l := range reply.GetLeaves() {
			sum, err := rpc.SumOf(l.GetSum())
			if err != nil {
				return err
			}
			leaves = append(leaves, merkle.Leaf{Key: store.Key(l.GetKey()), Sum: sum})
		}
		return nil
	})
	return leaves, more, err
}

func (p *Peers) currentStamp() *storepb.Stamp { return p.stampToProto(p.opts.Placement.Now().Stamp()) }

// checkTreeRequest refuses requests for partitions that do not exist, or for trees of another
// format.
func (p peerServer) checkTreeRequest(
	stamp *storepb.Stamp, format, partition uint32,
) (transition.History, ring.Partition, error) {
	h, err := p.checkLayoutStamp(stamp)
	if err != nil {
		return h, 0, err
	}
	if format != merkle.Format {
		return h, 0, fmt.Errorf("hash trees of format %d, %s has %d: upgrade all nodes: %w",
			format, p.s.Self, merkle.Format, store.ErrInvalid)
	}
	if q := h.Newest().Layout.Partitions(); partition >= uint32(q) {
		return h, 0, fmt.Errorf("tree of partition %d of %d: %w", partition, q, store.ErrInvalid)
	}
	return h, ring.Partition(partition), nil
}

func (p peerServer) TreeRoots(ctx context.Context, r *storepb.TreeRootsRequest) (*storepb.TreeRootsReply, error) {
	return handlePeerCall(ctx, p.s, "treeroots", func(ctx context.Context) (*storepb.TreeRootsReply, error) {
		h, _, err := p.checkTreeRequest(r.GetStamp(), r.GetFormat(), 0)
		if err != nil {
			return nil, err
		}

		theirs, err := rpc.SumOf(r.GetSum())
		if err != nil {
			return nil, err
		}

		from := store.NodeID(r.GetStamp().GetFrom())
		compareDisks(ctx, p.s.Disks, from, r.GetDisks())

		roots := p.s.Local.TreeRoots(func(part ring.Partition) bool {
			return h.Owns(p.s.Self, part) && h.Owns(from, part)
		})
		reply := &storepb.TreeRootsReply{Equal: merkle.SumRoots(roots) == theirs, Disks: disksToProto(p.s.Disks, from)}
		if reply.GetEqual() {
			return reply, nil
		}

		for _, root := range roots {
			reply.Roots = append(reply.Roots, &storepb.TreeRootsReply_Root{Partition: root.Tree, Sum: root.Sum[:]})
		}
		return reply, nil
	})
}

func (p peerServer) TreeNodes(ctx context.Context, r *storepb.TreeNodesRequest) (*storepb.TreeNodesReply, error) {
	return handlePeerCall(ctx, p.s, "treenodes", func(ctx context.Context) (*storepb.TreeNodesReply, error) {
		_, part, err := p.checkTreeRequest(r.GetStamp(), r.GetFormat(), r.GetPartition())
		if err != nil {
			return nil, err
		}
		if len(r.GetGroups()) > merkle.Fanout {
			return nil, fmt.Errorf("%d groups of a tree: %w", len(r.GetGroups()), store.ErrInvalid)
		}

		reply := &storepb.TreeNodesReply{}
		add := func(sums merkle.Sums) {
			for i := range sums {
				reply.Sums = append(reply.Sums, sums[i][:]...)
			}
		}
		if len(r.GetGroups()) == 0 {
			add(p.s.Local.TreeGroups(part))
		}

		for _, g := range r.GetGroups() {
			if g >= merkle.Fanout {
				return nil, fmt.Errorf("group %d of a tree: %w", g, store.ErrInvalid)
			}
			add(p.s.Local.TreeSegments(part, int(g)))
		}
		return reply, nil
	})
}

func (p peerServer) TreeLeaves(ctx context.Context, r *storepb.TreeLeavesRequest) (*storepb.TreeLeavesReply, error) {
	return handlePeerCall(ctx, p.s, "treeleaves", func(ctx context.Context) (*storepb.TreeLeavesReply, error) {
		_, part, err := p.checkTreeRequest(r.GetStamp(), r.GetFormat(), r.GetPartition())
		if err != nil {
			return nil, err
		}

		limit := int(r.GetLimit())
		if limit == 0 || limit > leavesPerReplyMax {
			limit = leavesPerReplyMax
		}

		reply, after := &storepb.TreeLeavesReply{}, store.Key(r.GetAfter())
		for _, seg := range r.GetSegments() {
			if reply.More = len(reply.Leaves) == limit; reply.More {
				break
			}
			if seg >= merkle.Segments {
				return nil, fmt.Errorf("segment %d of a tree: %w", seg, store.ErrInvalid)
			}

			var leaves []merkle.Leaf
			leaves, reply.More, err = p.s.Local.TreeLeaves(ctx, part, merkle.Segment(seg), after,
				limit-len(reply.Leaves))
			if err != nil {
				return nil, err
			}

			for _, l := range leaves {
				reply.Leaves = append(reply.Leaves, &storepb.TreeLeavesReply_Leaf{Key: []byte(l.Key), Sum: l.Sum[:]})
			}
			if after = ""; reply.More {
				break
			}
		}
		return reply, nil
	})
}

func (a adminServer) Trees(ctx context.Context, r *storepb.TreesRequest) (*storepb.TreesReply, error) {
	return runHandler(a.s, func() (*storepb.TreesReply, error) {
		report, err := a.s.Inspector.Trees(ctx, r.GetCheck())
		return rpc.TreeReportToProto(report), err
	})
}
