package transfer

import (
	"context"
	"fmt"
	"slices"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
)

const (
	// segmentsPerLeafRead is the number of differing segments whose leaves are read together. Their
	// records share round trips and a sync, and with a million keys a segment has only about one.
	segmentsPerLeafRead = 256
	// copyPassesMax is how often a partition is compared with one owner at most. Later differences
	// come from current writes, which also reach this node directly.
	copyPassesMax = 4
)

// Sync copies to this node all data that the owners in h.Oldest have for the partitions that it
// gets in v. It returns nil when nothing is missing. It skips nodes that were removed by force. If
// a node cannot be reached it still copies from the others, and the next call continues with what
// failed.
func (t *Transfers) Sync(ctx context.Context, h transition.History, v transition.Version) (err error) {
	if err := t.lockTransfers(ctx); err != nil {
		return err
	}
	defer t.unlockTransfers()
	defer func() { t.endWork(err) }()

	if t.doneVersion != v.ID {
		t.doneVersion, t.done = v.ID, map[partitionJob]bool{}
	}

	var jobs []partitionJob
	for _, m := range ring.Moves(h.Oldest().Layout, v.Layout) {
		for _, from := range m.From {
			if m.To == t.opts.Self && from != t.opts.Self && !h.Fenced(from) {
				jobs = append(jobs, partitionJob{m.Partition, from})
			}
		}
	}

	var errs []error
	for i, j := range jobs {
		if t.done[j] {
			continue
		}
		t.setWork(admin.Transfer{
			Kind: "copy", Version: v.Number, Done: i, All: len(jobs),
			Partition: j.partition, Peer: j.peer,
		})
		err := t.copyPartition(ctx, v, j)
		if err == nil {
			err = t.copyPrunedEntries(ctx, j.partition, j.peer)
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("copy partition %d: %w", j.partition, err))
			continue
		}
		t.done[j] = true
	}

	if len(errs) > 0 {
		return fmt.Errorf("%d of %d copies have failed, the first: %w", len(errs), len(jobs), errs[0])
	}
	return nil
}

// copyPartition copies a partition from one node and repeats the comparison until nothing is
// missing.
func (t *Transfers) copyPartition(ctx context.Context, v transition.Version, j partitionJob) error {
	for pass := range copyPassesMax {
		changed, err := t.copyPass(ctx, v, j)
		if err != nil {
			return err
		}
		if changed == 0 {
			return nil
		}
		if pass == copyPassesMax-1 {
			t.log.Info("a partition kept changing while it was copied",
				"partition", j.partition, "peer", j.peer, "keys", changed)
		}
	}
	return nil
}

// copyPass compares once and merges what the other node has. It returns how many records changed.
func (t *Transfers) copyPass(ctx context.Context, v transition.Version, j partitionJob) (changed int, err error) {
	w := t.newTreeWalk(v, j)
	segments, err := w.Segments(ctx)
	if err != nil {
		return 0, err
	}

	for chunk := range slices.Chunk(segments, min(segmentsPerLeafRead, t.opts.Page)) {
		differences, err := w.Leaves(ctx, chunk)
		if err != nil {
			return changed, err
		}
		var keys []store.Key
		for _, d := range differences {
			if !d.Remote.IsZero() {
				keys = append(keys, d.Key)
			}
		}
		slices.Sort(keys)
		n, err := t.fetchAndMerge(ctx, t.opts.Peers.Fetch, j, keys)
		if changed += n; err != nil {
			return changed, err
		}
	}
	return changed, nil
}

// A fetchFunc is Peers.Fetch, or a variant of it.
type fetchFunc = func(ctx context.Context, from store.NodeID, p ring.Partition, keys []store.Key) ([]Fetched, error)

// copyPrunedEntries copies the pruned entries of all records that this node has in a partition.
// Hashes leave them out, so a record that came with a write or repair looks complete without them.
func (t *Transfers) copyPrunedEntries(ctx context.Context, p ring.Partition, owners ...store.NodeID) error {
	peers, ok := t.opts.Peers.(interface {
		FetchPruned(context.Context, store.NodeID, ring.Partition, []store.Key) ([]Fetched, error)
	})
	if !ok || len(owners) == 0 || t.opts.Placement.Now().Swept() == 0 {
		return nil
	}

	for chunk := range slices.Chunk(t.localSegments(p), t.opts.Batch) {
		leaves, err := t.localLeaves(ctx, p, chunk)
		if err != nil {
			return err
		}

		var keys []store.Key
		for _, l := range leaves {
			keys = append(keys, l.Key)
		}
		for _, from := range owners {
			if _, err := t.fetchAndMerge(ctx, peers.FetchPruned, partitionJob{p, from}, keys); err != nil {
				return err
			}
		}
	}
	return nil
}

// fetchAndMerge fetches the records of some keys from the job's peer, and merges them.
func (t *Transfers) fetchAndMerge(
	ctx context.Context, fetch fetchFunc, j partitionJob, keys []store.Key,
) (changed int, err error) {
	for len(keys) > 0 {
		b, err := t.fetchAndMergeBatch(ctx, fetch, j, keys[:min(len(keys), t.opts.Batch)])
		if err != nil {
			return changed, err
		}

		changed += b.changed
		t.copied.Add(uint64(b.changed))
		t.copiedBytes.Add(uint64(b.sizeBytes))
		keys = keys[b.keys:]
		if err := t.throttle(ctx, b.sizeBytes); err != nil {
			return changed, err
		}
	}
	return changed, nil
}

// A mergedBatch describes the records of one reply.
type mergedBatch struct {
	keys      int // keys that the reply covers
	changed   int // records that have changed here
	sizeBytes int
}

// fetchAndMergeBatch is fetchAndMerge for as many of the keys as fit into one reply.
func (t *Transfers) fetchAndMergeBatch(
	ctx context.Context, fetch fetchFunc, j partitionJob, keys []store.Key,
) (mergedBatch, error) {
	_, end := t.opts.BeginFetch()
	defer end()

	rctx, cancel := context.WithTimeout(ctx, t.opts.Timeout)
	fetched, err := fetch(rctx, j.peer, j.partition, keys)
	cancel()
	if err != nil {
		return mergedBatch{}, fmt.Errorf("fetch from %s: %w", j.peer, err)
	}
	if len(fetched) < 1 || len(fetched) > len(keys) {
		return mergedBatch{}, fmt.Errorf("%s answers for %d keys of %d: %w",
			j.peer, len(fetched), len(keys), store.ErrInvalid)
	}

	var states []storage.State
	b := mergedBatch{keys: len(fetched)}
	for i, f := range fetched {
		if f.Damaged {
			t.damaged.Add(1)
			t.log.Error(
				"a record cannot be copied because its owner cannot read it; the other owners are asked, too",
				"key", string(keys[i]), "peer", j.peer)
		}
		if b.sizeBytes += f.SizeBytes; !f.Set.IsZero() || len(f.Pruned) > 0 {
			states = append(states, storage.State{Key: keys[i], Set: f.Set, Pruned: f.Pruned})
		}
	}

	b.changed, err = t.opts.Local.MergeAll(ctx, j.partition, states)
	return b, err
}
