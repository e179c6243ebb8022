package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
)

// HandOver sends the owners in v all data that they lack from the partitions that this node gives
// up in v. It returns nil when they have it and, if this node leaves, when it holds no hints. It
// runs after all nodes have synced, so it finds only what arrived since then.
func (t *Transfers) HandOver(ctx context.Context, h transition.History, v transition.Version) (err error) {
	if err := t.lockTransfers(ctx); err != nil {
		return err
	}
	defer t.unlockTransfers()
	defer func() { t.endWork(err) }()

	var jobs []partitionJob
	for p := range ring.Partition(v.Layout.Partitions()) {
		if h.Oldest().Layout.Owns(t.opts.Self, p) && !v.Layout.Owns(t.opts.Self, p) {
			jobs = append(jobs, t.handoverJobs(h, v, p)...)
		}
	}

	for i, j := range jobs {
		t.setWork(admin.Transfer{
			Kind: "hand over", Version: v.Number, Done: i, All: len(jobs),
			Partition: j.partition, Peer: j.peer,
		})
		w := t.newTreeWalk(v, j)
		segments, err := w.Segments(ctx)
		if err != nil {
			return fmt.Errorf("hand over partition %d: %w", j.partition, err)
		}
		for chunk := range slices.Chunk(segments, min(segmentsPerLeafRead, t.opts.Page)) {
			if err := t.handOverSegments(ctx, v, j, chunk); err != nil {
				return fmt.Errorf("hand over partition %d: %w", j.partition, err)
			}
		}
	}

	if _, stays := v.Layout.Member(t.opts.Self); stays {
		return nil
	}

	stats, err := t.opts.Local.HintTargets(ctx)
	for _, s := range stats {
		err = errors.Join(err, fmt.Errorf("this leaving node still has %d hints for %s", s.Hints, s.Target))
	}
	return err
}

// handoverJobs returns a job for each node that a partition is handed over to.
func (t *Transfers) handoverJobs(h transition.History, v transition.Version, p ring.Partition) (out []partitionJob) {
	for _, o := range v.Layout.Owners(p) {
		if o != t.opts.Self && !h.Fenced(o) {
			out = append(out, partitionJob{p, o})
		}
	}
	return out
}

// handOverSegments sends the job's peer the records that it lacks in some segments.
func (t *Transfers) handOverSegments(
	ctx context.Context, v transition.Version, j partitionJob, segments []merkle.Segment,
) error {
	differences, err := t.newTreeWalk(v, j).Leaves(ctx, segments)
	if err != nil {
		return err
	}

	var keys []store.Key
	for _, d := range differences {
		if !d.Local.IsZero() {
			keys = append(keys, d.Key)
		}
	}

	slices.Sort(keys)
	for batch := range slices.Chunk(keys, t.opts.Batch) {
		var states []storage.State
		sizeBytes := 0
		for _, k := range batch {
			if sizeBytes >= t.opts.BatchBytes {
				if err := t.sendRecords(ctx, j, states); err != nil {
					return err
				}
				states, sizeBytes = nil, 0
			}

			state, err := t.opts.Local.State(ctx, j.partition, k)
			if errors.Is(err, store.ErrCorrupt) {
				t.log.Error("a record that another node owns cannot be read; it stays here",
					"key", string(k), "err", err)
				t.unreadableKeys[k] = true
				continue
			}
			if err != nil {
				return err
			}
			if !state.Set.IsZero() {
				states, sizeBytes = append(states, state), sizeBytes+len(k)+state.Set.EstimateSizeBytes()
			}
		}

		if err := t.sendRecords(ctx, j, states); err != nil {
			return err
		}
	}
	return nil
}

// messageSizeBytesMax limits the size of one message, unless a single record is larger.
const messageSizeBytesMax = 1 << 20

// sendRecords sends records to a node, in one message.
func (t *Transfers) sendRecords(ctx context.Context, j partitionJob, states []storage.State) error {
	if len(states) == 0 {
		return nil
	}
	rctx, cancel := context.WithTimeout(ctx, t.opts.Timeout)
	defer cancel()
	if err := t.opts.Peers.HandOver(rctx, j.peer, j.partition, states); err != nil {
		return fmt.Errorf("to %s: %w", j.peer, err)
	}
	t.handed.Add(uint64(len(states)))

	size := 0
	for _, s := range states {
		size += len(s.Key) + s.Set.EstimateSizeBytes()
	}
	return t.throttle(ctx, size)
}

// dropUnownedPartitions deletes the records of partitions that this node does not own, once all
// owners have them.
func (t *Transfers) dropUnownedPartitions(ctx context.Context) (err error) {
	h := t.opts.Placement.Now()
	if !h.Joined() || !h.Settled() {
		return nil
	}
	if h.Fenced(t.opts.Self) {
		return t.handOverHints(ctx, h)
	}

	trees := t.Foreign()
	if len(trees) == 0 {
		return nil
	}
	defer func() { t.endWork(err) }()

	var errs []error
	for i, tree := range trees {
		t.setWork(admin.Transfer{
			Kind: "drop", Version: h.Oldest().Number, Done: i, All: len(trees),
			Partition: tree.Partition,
		})
		switch err := t.dropPartition(ctx, tree.Partition); {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, errLayoutChanging):
			return nil
		case err != nil:
			errs = append(errs, fmt.Errorf("drop partition %d: %w", tree.Partition, err))
		}
	}
	return errors.Join(errs...)
}

// Foreign returns the trees of partitions that this node owns in no live version.
func (t *Transfers) Foreign() []admin.TreeStat {
	h := t.opts.Placement.Now()
	return t.opts.Local.Trees(func(p ring.Partition) bool { return !h.Owns(t.opts.Self, p) })
}

// localSegments returns the segments of a partition in which this node has records.
func (t *Transfers) localSegments(p ring.Partition) (segments []merkle.Segment) {
	groups := t.opts.Local.TreeGroups(p)
	for g := range groups {
		if groups[g].IsZero() {
			continue
		}
		sums := t.opts.Local.TreeSegments(p, g)
		for i := range sums {
			if !sums[i].IsZero() {
				segments = append(segments, merkle.Segment(g*merkle.Fanout+i))
			}
		}
	}
	return segments
}

// dropPartition deletes the records of a partition, some segments at a time.
func (t *Transfers) dropPartition(ctx context.Context, p ring.Partition) error {
	dropped := 0
	for chunk := range slices.Chunk(t.localSegments(p), min(segmentsPerLeafRead, t.opts.Page)) {
		n, err := t.dropSegments(ctx, p, chunk)
		if dropped += n; err != nil {
			return err
		}
	}

	if dropped > 0 {
		t.log.Info("dropped records that other nodes own", "partition", p, "keys", dropped)
	}
	return nil
}

// dropSegments holds the lock for moving data. Otherwise it could run at the same time as a copy
// of the partition for a newer version that returns it to this node.
func (t *Transfers) dropSegments(ctx context.Context, p ring.Partition, segments []merkle.Segment) (int, error) {
	if err := t.lockTransfers(ctx); err != nil {
		return 0, err
	}
	defer t.unlockTransfers()

	h := t.opts.Placement.Now()
	if !h.Settled() || h.Fenced(t.opts.Self) || h.Owns(t.opts.Self, p) {
		return 0, errLayoutChanging
	}
	if _, err := t.opts.Local.Release(ctx, p); err != nil {
		return 0, err
	}

	// List the leaves first: records that change from now on are not deleted.
	known, err := t.localLeaves(ctx, p, segments)
	if err != nil {
		return 0, err
	}

	clear(t.unreadableKeys)
	for _, j := range t.handoverJobs(h, h.Oldest(), p) {
		if err := t.handOverSegments(ctx, h.Oldest(), j, segments); err != nil {
			return 0, err
		}
	}

	// A record that could not be read may be readable again by now, and DropAll would delete it.
	known = slices.DeleteFunc(known, func(l merkle.Leaf) bool { return t.unreadableKeys[l.Key] })
	dropped := 0
	for batch := range slices.Chunk(known, t.opts.Batch) {
		n, err := t.opts.Local.DropAll(ctx, p, batch)
		dropped += n
		t.dropped.Add(uint64(n))
		if err == nil {
			err = t.opts.Admit(ctx, 0)
		}
		if err != nil {
			return dropped, err
		}
	}
	return dropped, nil
}

// localLeaves returns all of this node's leaves in some segments, sorted by key.
func (t *Transfers) localLeaves(
	ctx context.Context, p ring.Partition, segments []merkle.Segment,
) (all []merkle.Leaf, err error) {
	for _, seg := range segments {
		var after store.Key
		for more := true; more; {
			var page []merkle.Leaf
			if page, more, err = t.opts.Local.TreeLeaves(ctx, p, seg, after, t.opts.Page); err != nil {
				return nil, err
			}
			if len(page) > 0 {
				after = page[len(page)-1].Key
			}
			all = append(all, page...)
		}
	}

	slices.SortFunc(all, func(a, b merkle.Leaf) int { return cmp.Compare(a.Key, b.Key) })
	return all, nil
}

// errLayoutChanging ends a round because the layout changes again.
var errLayoutChanging = errors.New("the layout is changing")

// handOverHints sends the hints of a node that was removed to the owners of their keys. They no
// longer accept normal deliveries from it.
func (t *Transfers) handOverHints(ctx context.Context, h transition.History) error {
	targets, err := t.opts.Local.HintTargets(ctx)
	if err != nil {
		return err
	}

	for _, target := range targets {
		var after []byte
		for more := true; more; {
			hints, next, err := t.opts.Local.NextHints(ctx, target.Target, after, t.opts.Batch)
			if err != nil && !errors.Is(err, store.ErrCorrupt) {
				return err
			}
			for _, one := range hints {
				for _, j := range t.handoverJobs(h, h.Oldest(), one.Partition) {
					if err := t.sendRecords(ctx, j, []storage.State{{Key: one.Key, Set: one.Set}}); err != nil {
						return fmt.Errorf("hint of %q: %w", one.Key, err)
					}
				}
				if _, err := t.opts.Local.DropHint(ctx, one); err != nil {
					return err
				}
			}
			after, more = next, next != nil
		}
	}
	return nil
}
