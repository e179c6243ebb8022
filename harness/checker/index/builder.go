package index

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/history/diskrecord"
	"cartwheel/harness/history/timeline"
)

// A builder builds an index from lines that arrive in order. Keys are hashed to one shard per
// processor. Every shard scans all lines and keeps those of its own keys.
type builder struct {
	shards  []*shard
	x       *Index
	lines   int32
	nemesis []harness.Op
	unrest  string
}

func newBuilder() *builder {
	b := &builder{x: &Index{collected: new(tombstoneGCKeyCache)}}
	for range max(1, runtime.GOMAXPROCS(0)) {
		b.shards = append(b.shards, newShard())
	}
	return b
}

// add processes the next lines. The caller may reuse the slice afterwards.
func (b *builder) add(h []harness.Op) {
	b.x.Times = slices.Grow(b.x.Times, len(h))
	for i := range h {
		op := &h[i]
		b.x.Times = append(b.x.Times, op.Time)
		switch {
		case op.Process >= 0 || op.F == harness.ReplicaRead:
		case op.Process == harness.NemesisProcess:
			b.nemesis = append(b.nemesis, *op)
		case op.F == harness.Audit && op.Kind != harness.Invoke:
			b.x.Audits = append(b.x.Audits, *op)
		case op.F == diskrecord.Function && op.Kind == harness.OK:
			b.x.Disks = op.Result
		case op.F == harness.SettleOp && op.Kind != harness.Invoke:
			if b.unrest = ""; op.Kind == harness.Info {
				b.unrest = op.Error
			}
		}
	}

	n := uint64(len(b.shards))
	var wg sync.WaitGroup
	for id, s := range b.shards {
		wg.Go(func() {
			for _, i := range s.order.linesOfShard(h, uint64(id), n) {
				s.addLine(b.lines+i, &h[i])
			}
		})
	}

	wg.Wait()
	b.lines += int32(len(h))
}

// finish finishes the index, computing the causal pasts of all keys in parallel.
func (b *builder) finish(ctx context.Context) (*Index, error) {
	first := b.shards[0]
	for _, s := range b.shards {
		if s.err != nil && (first.err == nil || s.errLine < first.errLine) {
			first = s
		}
		for _, k := range s.keys {
			b.x.Keys = append(b.x.Keys, k)
		}
	}

	if first.err != nil {
		return nil, first.err
	}

	b.x.Faults, b.x.AttemptedFaults = timeline.Windows(b.nemesis), timeline.Attempts(b.nemesis)
	b.x.lostDisks, b.x.PendingWork = b.x.AttemptedFaults.LostDisks(), b.unrest

	unrecorded := b.x.lostDisks
	var changes []diskChange
	if b.x.Disks != nil {
		record, err := diskrecord.Decode(b.x.Disks)
		if err != nil {
			return nil, err
		}

		changes = diskChangesOf(record)
		isRecorded := func(d timeline.LostDisk) bool { return !d.WhileRunning }
		unrecorded = slices.DeleteFunc(slices.Clone(unrecorded), isRecorded)
	}

	slices.SortFunc(b.x.Keys, func(k, o *Key) int { return cmp.Compare(k.Name, o.Name) })
	errs := make([]error, len(b.x.Keys))
	forEachKeyInParallel(b.x.Keys, func(i int, k *Key) {
		k.Lines, k.Times, k.lostDisks = b.x.Lines, b.x.Times, unrecorded
		putByValue := k.build.byValue
		if errs[i] = k.computeCausalPasts(ctx); errs[i] == nil {
			k.findGoneWrites(changes, putByValue)
		}
	})

	for i, err := range errs {
		if err != nil {
			return nil, fmt.Errorf("key %q: %w", b.x.Keys[i].Name, err)
		}
	}
	return b.x, nil
}

// linesPerChunk is how many lines of a long history are handed to the shards at a time.
const linesPerChunk = 1 << 16

// Build indexes a history. It fails if ctx is done, or if reads cannot be attributed to writes, as
// when two writes have the same value.
func Build(ctx context.Context, h []harness.Op) (*Index, error) {
	b := newBuilder()
	b.x.Lines = h
	for part := range slices.Chunk(h, linesPerChunk) {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		b.add(part)
	}
	return b.finish(ctx)
}

// forEachKeyInParallel calls do for every key in parallel, starting with the keys that have the
// most responses.
func forEachKeyInParallel(keys []*Key, do func(i int, k *Key)) {
	order := make([]int, len(keys))
	for i := range order {
		order[i] = i
	}

	slices.SortStableFunc(order, func(i, j int) int {
		return cmp.Compare(len(keys[j].Answers), len(keys[i].Answers))
	})
	next := make(chan int, len(keys))
	for _, i := range order {
		next <- i
	}

	close(next)
	var wg sync.WaitGroup
	for range min(runtime.GOMAXPROCS(0), len(keys)) {
		wg.Go(func() {
			for i := range next {
				do(i, keys[i])
			}
		})
	}
	wg.Wait()
}
