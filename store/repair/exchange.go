package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"cartwheel/store"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// segmentsPerLeafRead is the number of segments whose leaves are read together. A larger number
// wastes more reads when the exchange reaches its key limit.
const segmentsPerLeafRead = 16

// bulkCopySegmentThreshold is the number of differing segments above which a partition is copied in
// bulk. That happens when a disk is new, or a node was down for long. A smaller Options.Page
// lowers it.
const bulkCopySegmentThreshold = 32

// errRepairLimit ends an exchange that has repaired as many keys as allowed.
var errRepairLimit = errors.New("limit of keys reached")

// A keyPosition is a place in the order of keys in which an exchange proceeds. If an exchange ends
// early, the next one with the same peer continues after its position. So a key that cannot be
// sent does not stop every exchange at the same place.
type keyPosition struct {
	partition ring.Partition
	segment   merkle.Segment
	key       store.Key // empty: before all keys of the segment
}

func positionOf(p ring.Partition, key store.Key) keyPosition {
	return keyPosition{p, merkle.SegmentOf(key), key}
}

func (p keyPosition) compare(q keyPosition) int {
	return cmp.Or(cmp.Compare(p.partition, q.partition), cmp.Compare(p.segment, q.segment), cmp.Compare(p.key, q.key))
}

// A keyRange is the range of positions after one position, up to and including another.
type keyRange struct{ after, upTo keyPosition }

var (
	firstPosition = keyPosition{}
	lastPosition  = keyPosition{partition: math.MaxUint32}
)

func (s keyRange) contains(p keyPosition) bool {
	return p.compare(s.after) > 0 && p.compare(s.upTo) <= 0
}

// overlapsSegment reports whether the keyRange may contain keys of the segment.
func (s keyRange) overlapsSegment(p ring.Partition, seg merkle.Segment) bool {
	return keyPosition{p, seg + 1, ""}.compare(s.after) > 0 && keyPosition{p, seg, ""}.compare(s.upTo) <= 0
}

// A treeExchange is one comparison of this node's trees with those of a peer.
type treeExchange struct {
	*AntiEntropy
	peer         store.NodeID
	history      transition.History
	repairsLeft  int // keys that may still be repaired
	repairedKeys int
	lastTried    keyPosition // the last key that was tried
	resumeAt     keyPosition // where to continue if this exchange ends now
}

// syncWithPeer compares all partitions that this node shares with the peer, and repairs
// differences. It reports whether everything was equal from the start. If it ends early, it stores
// where to continue.
func (a *AntiEntropy) syncWithPeer(ctx context.Context, peer store.NodeID) (equal bool, err error) {
	now := a.opts.Placement.Now()
	shared := func(p ring.Partition) bool { return now.Owns(a.opts.Self, p) && now.Owns(peer, p) }
	local := a.opts.Local.TreeRoots(shared)
	rctx, cancel := context.WithTimeout(ctx, a.opts.Timeout)
	defer cancel()

	equal, remote, err := a.opts.Peers.TreeRoots(rctx, peer, merkle.SumRoots(local))
	if err != nil {
		return false, fmt.Errorf("roots of %s: %w", peer, err)
	}
	if equal {
		return true, nil
	}

	for i, r := range remote {
		if !shared(ring.Partition(r.Tree)) || i > 0 && remote[i-1].Tree >= r.Tree {
			return false, fmt.Errorf("roots of %s: partition %d is not shared or out of order: %w",
				peer, r.Tree, store.ErrNotOwner)
		}
	}

	trees := merkle.DifferRoots(local, remote)
	if len(trees) == 0 {
		return true, nil
	}

	from := a.resumeByPeer[peer]
	x := &treeExchange{AntiEntropy: a, peer: peer, history: now, repairsLeft: a.opts.Keys, resumeAt: from}
	for _, s := range []keyRange{{from, lastPosition}, {firstPosition, from}} {
		if s.after == s.upTo {
			break
		}
		if err = x.run(ctx, trees, s); err != nil {
			a.resumeByPeer[peer] = x.resumeAt
			break
		}
		delete(a.resumeByPeer, peer)
	}

	if x.repairedKeys > 0 {
		a.log.Info("repaired differences", "peer", peer, "keys", x.repairedKeys)
	}
	if errors.Is(err, errRepairLimit) {
		a.capped.Add(1)
		err = nil
	}
	return false, err
}

// run compares the part of the trees in the keyRange.
func (x *treeExchange) run(ctx context.Context, trees []uint32, s keyRange) error {
	for _, t := range trees {
		p := ring.Partition(t)
		if p < s.after.partition || p > s.upTo.partition {
			continue
		}
		err := x.comparePartition(ctx, p, s)
		if store.OfOneKey(err) { // continue with the other partitions
			x.log.Warn("could not compare a partition", "peer", x.peer, "partition", p, "err", err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// comparePartition compares one tree.
func (x *treeExchange) comparePartition(ctx context.Context, p ring.Partition, s keyRange) error {
	x.resumeAt = keyPosition{partition: p + 1}
	w := Walk{
		Local: x.opts.Local, Peers: x.opts.Peers, Peer: x.peer, Partition: p,
		Place: x.history.Newest().Layout.Partition, Page: x.opts.Page, Timeout: x.opts.Timeout,
	}

	all, err := w.Segments(ctx)
	if err == nil && x.opts.Copy != nil && len(all) > min(bulkCopySegmentThreshold, x.opts.Page) {
		if err = x.opts.Copy(ctx, p, x.peer); err == nil {
			all, err = w.Segments(ctx)
		}
	}
	if err != nil {
		return err
	}

	segments := slices.DeleteFunc(all, func(seg merkle.Segment) bool { return !s.overlapsSegment(p, seg) })
	for chunk := range slices.Chunk(segments, min(segmentsPerLeafRead, x.opts.Page)) {
		x.resumeAt = keyPosition{p, chunk[len(chunk)-1] + 1, ""}
		if err := x.opts.Admit(ctx, 0); err != nil {
			return err
		}
		differences, err := w.Leaves(ctx, chunk)
		x.compared.Add(w.TakeCompared())
		if err != nil {
			return err
		}
		for _, d := range differences {
			if !s.contains(positionOf(p, d.Key)) {
				continue
			}
			if err := x.repairKey(ctx, p, d); err != nil {
				return err
			}
		}
	}
	return nil
}

// repairKey repairs one key, or returns errRepairLimit if the limit is reached.
func (x *treeExchange) repairKey(ctx context.Context, p ring.Partition, d merkle.Difference) error {
	if x.repairsLeft == 0 {
		x.resumeAt = x.lastTried
		return errRepairLimit
	}

	x.repairsLeft--
	x.lastTried = positionOf(p, d.Key)
	err := x.reconcile(ctx, p, d)
	switch {
	case errors.Is(err, store.ErrCorrupt) && x.isQuarantined(p, d.Key):
		x.log.Error("could not restore a quarantined record, because another owner cannot read it "+
			"either: if this persists, see 'cartwheelctl accept-loss --help'",
			"peer", x.peer, "key", string(d.Key), "err", err)
	case store.OfOneKey(err): // continue with other keys, but do not count this one as repaired
		x.log.Warn("could not repair a key", "peer", x.peer, "key", string(d.Key), "err", err)
	case err != nil:
		x.resumeAt = x.lastTried
		return err
	default:
		x.repairedKeys++
		x.repaired.Add(1)
		x.same.Store(max(x.same.Load(), x.recordRepairStreak(x.peer, d)))
	}
	return nil
}

// isQuarantined reports whether this node's own record of a key is in quarantine.
func (x *treeExchange) isQuarantined(p ring.Partition, key store.Key) bool {
	local, ok := x.opts.Local.(QuarantineLister)
	return ok && slices.Contains(local.Unreadable(), storage.Unreadable{Partition: p, Key: key})
}

// reconcile merges what this node and the peer have for a key, so that both have the same. It also
// corrects wrong leaves: a merge that changes nothing checks the leaf.
func (x *treeExchange) reconcile(ctx context.Context, p ring.Partition, d merkle.Difference) error {
	// The fetched data is merged later, and no sweep may settle in between (see package reap).
	_, done := x.opts.Placement.Write()
	defer done()

	var theirs version.Set
	var err error
	if !d.Remote.IsZero() {
		if theirs, err = x.fetchRecord(ctx, d.Key); err != nil {
			return fmt.Errorf("fetch %q from %s: %w", d.Key, x.peer, err)
		}
	}

	size := len(d.Key)
	for _, v := range theirs.Versions {
		size += len(v.Value)
	}

	if err := x.opts.Admit(ctx, size); err != nil {
		return err
	}
	if _, err := x.opts.Local.Merge(ctx, p, d.Key, "", theirs); err != nil {
		return err
	}

	joined, err := x.opts.Local.Record(ctx, p, d.Key)
	if restorer, ok := x.opts.Local.(Restorer); ok && errors.Is(err, store.ErrCorrupt) {
		joined, err = restorer.Restore(ctx, p, d.Key, x.peer, x.otherOwners(p))
	}
	if err != nil {
		return err
	}

	// The peer's answer to Get includes its hints, so it can be more than its record. Only its
	// leaf shows whether its record is up to date.
	if !joined.IsZero() && merkle.Sum(joined.Fingerprint(d.Key)) == d.Remote {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, x.opts.Timeout)
	defer cancel()

	if err := x.opts.Peers.Merge(ctx, x.history.Stamp(), x.peer, d.Key, "", joined); err != nil {
		return fmt.Errorf("send %q to %s: %w", d.Key, x.peer, err)
	}
	return nil
}

// otherOwners returns the owners of a partition in all live versions of the layout, except this
// node.
func (x *treeExchange) otherOwners(p ring.Partition) []store.NodeID {
	return slices.DeleteFunc(slices.Clone(x.history.Owners(p)), func(o store.NodeID) bool { return o == x.opts.Self })
}

func (x *treeExchange) fetchRecord(ctx context.Context, key store.Key) (version.Set, error) {
	ctx, cancel := context.WithTimeout(ctx, x.opts.Timeout)
	defer cancel()
	return x.opts.Peers.Get(ctx, x.history.Stamp(), x.peer, key)
}
