package storage

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
)

// A partitionTrees has the hash trees of the node's own records, by partition. The leaves are on
// disk, written in the same batch as their records. The sums above them are in memory.
type partitionTrees struct {
	mu    sync.Mutex // never held during disk access
	trees map[ring.Partition]*merkle.Tree
	// A check detects concurrent writes with these counts: the replaced leaves, and the writes
	// that may be on disk but are not in the sums yet.
	leafWriteCounts map[ring.Partition]uint64
	writing         map[ring.Partition]int
}

// beginWrite announces a write of leaves. Call end after the sums were updated.
func (pt *partitionTrees) beginWrite(p ring.Partition) (end func()) {
	pt.mu.Lock()
	defer pt.mu.Unlock()
	if pt.writing == nil {
		pt.writing = map[ring.Partition]int{}
	}
	pt.writing[p]++
	return func() {
		pt.mu.Lock()
		defer pt.mu.Unlock()
		pt.writing[p]--
	}
}

// replaceLeaf updates the sums after a leaf was changed on disk.
func (pt *partitionTrees) replaceLeaf(p ring.Partition, key store.Key, before, after merkle.Sum) {
	pt.mu.Lock()
	defer pt.mu.Unlock()
	pt.tree(p).Replace(merkle.SegmentOf(key), before, after)
	pt.leafWriteCounts[p]++
}

// tree returns the tree of a partition. The caller must hold the lock.
func (pt *partitionTrees) tree(p ring.Partition) *merkle.Tree {
	if pt.trees == nil {
		pt.trees, pt.leafWriteCounts = map[ring.Partition]*merkle.Tree{}, map[ring.Partition]uint64{}
	}
	if pt.trees[p] == nil {
		pt.trees[p] = &merkle.Tree{}
	}
	return pt.trees[p]
}

// partitions returns all partitions that have had a key since the start, sorted.
func (pt *partitionTrees) partitions() []ring.Partition {
	pt.mu.Lock()
	defer pt.mu.Unlock()
	return slices.Sorted(maps.Keys(pt.trees))
}

// withTree calls fn with the tree of a partition. fn must not keep the tree.
func (pt *partitionTrees) withTree(p ring.Partition, fn func(t *merkle.Tree, wrote uint64)) {
	pt.mu.Lock()
	defer pt.mu.Unlock()
	t := pt.tree(p)
	fn(t, pt.leafWriteCounts[p])
}

// Trees describes all trees with keys in the partitions for which owned is true, ordered by
// partition.
func (r *Replica) Trees(owned func(ring.Partition) bool) []admin.TreeStat {
	var out []admin.TreeStat
	for _, p := range r.forest.partitions() {
		if !owned(p) {
			continue
		}
		r.forest.withTree(p, func(t *merkle.Tree, _ uint64) {
			if !t.Root().IsZero() {
				out = append(out, admin.TreeStat{Partition: p, Root: t.Root(), Keys: t.Keys()})
			}
		})
	}
	return out
}

// TreeRoots returns the roots of all trees with keys in the partitions for which owned is true,
// ordered by partition. The roots include every change that was acknowledged before the call.
func (r *Replica) TreeRoots(owned func(ring.Partition) bool) []merkle.Root {
	var out []merkle.Root
	for _, t := range r.Trees(owned) {
		out = append(out, merkle.Root{Tree: uint32(t.Partition), Sum: t.Root})
	}
	return out
}

// TreeGroups returns the sums of the groups of a partition's tree.
func (r *Replica) TreeGroups(p ring.Partition) (sums merkle.Sums) {
	r.forest.withTree(p, func(t *merkle.Tree, _ uint64) { sums = t.Groups() })
	return sums
}

// TreeSegments returns the sums of the segments of a group, 0 to merkle.Fanout-1.
func (r *Replica) TreeSegments(p ring.Partition, group int) (sums merkle.Sums) {
	r.forest.withTree(p, func(t *merkle.Tree, _ uint64) { sums = t.Group(group) })
	return sums
}

// TreeLeaves returns up to limit leaves of a segment after the given key (empty: from the start),
// in order, and whether there are more.
func (r *Replica) TreeLeaves(
	ctx context.Context, p ring.Partition, seg merkle.Segment, after store.Key, limit int,
) (leaves []merkle.Leaf, more bool, err error) {
	if limit < 1 || p >= ring.PartitionsMax || seg >= merkle.Segments {
		return nil, false, fmt.Errorf("leaves of segment %d of partition %d: limit %d: %w",
			seg, p, limit, store.ErrInvalid)
	}
	if err := r.gate.enter(ctx); err != nil {
		return nil, false, err
	}
	defer r.gate.leave()

	prefix := segmentPrefix(p, seg)
	lo := slices.Clone(prefix)
	if after != "" {
		lo = append(append(lo, after...), 0)
	}

	var damaged []int
	err = r.data.Scan(lo, prefixEnd(prefix), func(at, b []byte) bool {
		if more = len(leaves) == limit; more {
			return false
		}
		sum, err := decodeLeaf(at, b)
		if err != nil {
			damaged = append(damaged, len(leaves))
		}
		leaves = append(leaves, merkle.Leaf{Key: store.Key(at[len(prefix):]), Sum: sum})
		return true
	})

	for _, i := range damaged {
		if err == nil {
			leaves[i].Sum, err = r.rebuildLeaf(ctx, p, leaves[i].Key)
		}
	}
	if err != nil {
		return nil, false, fmt.Errorf("leaves of segment %d of partition %d: %w", seg, p, err)
	}
	return leaves, more, nil
}

// writeWithLeaf writes a change of the node's own record and its new leaf, zero if the record is
// deleted, in one batch: after a crash there are both or neither. The caller must have locked the
// key.
func (r *Replica) writeWithLeaf(b *Batch, p ring.Partition, key store.Key, after merkle.Sum) error {
	return r.writeWithLeaves(b, p, []leafUpdate{{key: key, sum: after}})
}
