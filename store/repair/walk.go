package repair

import (
	"context"
	"fmt"
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
)

// WalkLocal reads the trees of this node.
type WalkLocal interface {
	// TreeGroups returns the sums of the groups of a tree.
	TreeGroups(p ring.Partition) merkle.Sums
	// TreeSegments returns the sums of the segments of a group.
	TreeSegments(p ring.Partition, group int) merkle.Sums
	// TreeLeaves returns leaves of a segment after a key, in order, and whether there are more.
	TreeLeaves(
		ctx context.Context, p ring.Partition, seg merkle.Segment, after store.Key, limit int,
	) (leaves []merkle.Leaf, more bool, err error)
}

// WalkPeers reads the trees of another node.
type WalkPeers interface {
	// TreeNodes returns the sums of the groups of a tree. If groups are given, it returns the sums
	// of their segments instead.
	TreeNodes(ctx context.Context, from store.NodeID, p ring.Partition, groups []int) ([]merkle.Sums, error)
	// TreeLeaves returns leaves of the given segments, which are in ascending order. after is a
	// key in the first segment; leaves up to it are left out.
	TreeLeaves(
		ctx context.Context, from store.NodeID, p ring.Partition, segments []merkle.Segment, after store.Key, limit int,
	) (leaves []merkle.Leaf, more bool, err error)
}

// A Walk finds the differences between the hash trees of one partition on this node and on a peer.
type Walk struct {
	Local     WalkLocal
	Peers     WalkPeers
	Peer      store.NodeID
	Partition ring.Partition
	// returns the partition of a key in the layout, to check the peer's answers
	Place   func(store.Key) ring.Partition
	Page    int           // leaves in one request
	Timeout time.Duration // limit for one request

	compared uint64
}

// Segments returns the segments that differ, in ascending order.
func (w *Walk) Segments(ctx context.Context) (segments []merkle.Segment, err error) {
	remote, err := w.fetchTreeNodes(ctx, nil)
	if err != nil {
		return nil, fmt.Errorf("groups of %s: %w", w.Peer, err)
	}

	local := w.Local.TreeGroups(w.Partition)
	groups := merkle.Differ(&local, &remote[0])
	if len(groups) == 0 {
		return nil, nil
	}
	if remote, err = w.fetchTreeNodes(ctx, groups); err != nil {
		return nil, fmt.Errorf("segments of %s: %w", w.Peer, err)
	}

	for i, g := range groups {
		local := w.Local.TreeSegments(w.Partition, g)
		for _, child := range merkle.Differ(&local, &remote[i]) {
			segments = append(segments, merkle.Segment(g*merkle.Fanout+child))
		}
	}
	return segments, nil
}

func (w *Walk) fetchTreeNodes(ctx context.Context, groups []int) ([]merkle.Sums, error) {
	ctx, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	return w.Peers.TreeNodes(ctx, w.Peer, w.Partition, groups)
}

func (w *Walk) fetchLeafPage(
	ctx context.Context, segments []merkle.Segment, after store.Key,
) ([]merkle.Leaf, bool, error) {
	ctx, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	return w.Peers.TreeLeaves(ctx, w.Peer, w.Partition, segments, after, w.Page)
}

// Leaves returns the keys that differ in the given segments. The segments must be in ascending
// order.
func (w *Walk) Leaves(ctx context.Context, segments []merkle.Segment) ([]merkle.Difference, error) {
	var local, remote []merkle.Leaf
	for _, seg := range segments {
		var after store.Key
		for more := true; more; {
			page, again, err := w.Local.TreeLeaves(ctx, w.Partition, seg, after, w.Page)
			if err != nil {
				return nil, err
			}
			if local, more = append(local, page...), again; len(page) > 0 {
				after = page[len(page)-1].Key
			}
		}
	}

	rest, after := segments, store.Key("")
	for more := true; more; {
		page, again, err := w.fetchLeafPage(ctx, rest, after)
		if err != nil {
			return nil, fmt.Errorf("leaves of %s: %w", w.Peer, err)
		}

		for _, l := range page {
			if len(remote) > 0 && remote[len(remote)-1].Compare(l) >= 0 ||
				!slices.Contains(segments, merkle.SegmentOf(l.Key)) || w.Place(l.Key) != w.Partition {
				return nil, fmt.Errorf("leaves of %s: %q was not asked for or is out of order: %w",
					w.Peer, l.Key, store.ErrInvalid)
			}
			remote = append(remote, l)
		}

		if more = again; more {
			if len(page) == 0 {
				return nil, fmt.Errorf("leaves of %s: an empty page that is not the last: %w", w.Peer, store.ErrInvalid)
			}
			after = page[len(page)-1].Key
			rest = segments[slices.Index(segments, merkle.SegmentOf(after)):]
		}
	}

	w.compared += uint64(len(local) + len(remote))
	return merkle.DifferLeaves(local, remote), nil
}

// TakeCompared returns how many leaves were read on both sides since its last call.
func (w *Walk) TakeCompared() uint64 {
	n := w.compared
	w.compared = 0
	return n
}
