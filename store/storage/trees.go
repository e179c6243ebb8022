package storage

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
)

// A forest has the hash trees of the node's own records, by partition. The leaves are on disk,
// written in the same batch as their records. The sums above them are in memory.
type forest struct {
	mu    sync.Mutex // never held during disk access
	trees map[ring.Partition]*merkle.Tree
	// A check detects concurrent writes with these counts: the replaced leaves, and the writes
	// that may be on disk but are not in the sums yet.
	wrote   map[ring.Partition]uint64
	writing map[ring.Partition]int
}

// begin announces a write of leaves. Call end after the sums were updated.
func (f *forest) begin(p ring.Partition) (end func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.writing == nil {
		f.writing = map[ring.Partition]int{}
	}
	f.writing[p]++
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.writing[p]--
	}
}

// replace updates the sums after a leaf was changed on disk.
func (f *forest) replace(p ring.Partition, key store.Key, before, after merkle.Sum) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.tree(p).Replace(merkle.SegmentOf(key), before, after)
	f.wrote[p]++
}

// tree returns the tree of a partition. The caller must hold the lock.
func (f *forest) tree(p ring.Partition) *merkle.Tree {
	if f.trees == nil {
		f.trees, f.wrote = map[ring.Partition]*merkle.Tree{}, map[ring.Partition]uint64{}
	}
	if f.trees[p] == nil {
		f.trees[p] = &merkle.Tree{}
	}
	return f.trees[p]
}

// partitions returns all partitions that have had a key since the start, sorted.
func (f *forest) partitions() []ring.Partition {
	f.mu.Lock()
	defer f.mu.Unlock()
	out := make([]ring.Partition, 0, len(f.trees))
	for p := range f.trees {
		out = append(out, p)
	}
	slices.Sort(out)
	return out
}

// withTree calls fn with the tree of a partition. fn must not keep the tree.
func (f *forest) withTree(p ring.Partition, fn func(t *merkle.Tree, wrote uint64)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := f.tree(p)
	fn(t, f.wrote[p])
}

// A TreeStat describes the tree of a partition.
type TreeStat = admin.TreeStat

// Trees describes all trees with keys in the partitions for which owned is true, ordered by
// partition.
func (r *Replica) Trees(owned func(ring.Partition) bool) []TreeStat {
	var out []TreeStat
	for _, p := range r.forest.partitions() {
		if !owned(p) {
			continue
		}
		r.forest.withTree(p, func(t *merkle.Tree, _ uint64) {
			if !t.Root().IsZero() {
				out = append(out, TreeStat{Partition: p, Root: t.Root(), Keys: t.Keys()})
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
func (r *Replica) TreeLeaves(ctx context.Context, p ring.Partition, seg merkle.Segment,
	after store.Key, limit int,
) (leaves []merkle.Leaf, more bool, err error) {
	if limit < 1 || p >= ring.PartitionsMax || seg >= merkle.Segments {
		return nil, false, fmt.Errorf("leaves of segment %d of partition %d: limit %d: %w", seg, p,
			limit, store.ErrInvalid)
	}
	if !r.gate.enter() {
		return nil, false, fmt.Errorf("storage: %w", store.ErrClosed)
	}
	defer r.gate.leave()
	if err := ctx.Err(); err != nil {
		return nil, false, err
	}
	prefix := segmentOf(p, seg)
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
	return r.writeWithLeaves(b, p, []newLeaf{{key: key, sum: after}})
}
