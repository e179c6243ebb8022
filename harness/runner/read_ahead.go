package runner

import (
	"context"
	"sync"
	"sync/atomic"

	"cartwheel/harness"
)

// aheadKeys is how many keys are read concurrently before their lines are written. A round with
// fewer keys than this reads them one at a time.
const aheadKeys = 256

type keyOnNode struct {
	key  string
	node harness.NodeID
}

// An answer is the outcome of a final read.
type answer struct {
	harness.Reading
	err error
}

// ask reads a key through a node.
func (r *endingRun) ask(ctx context.Context, reader harness.ReplicaReader, n harness.NodeID,
	key string,
) (a answer) {
	ctx, cancel := context.WithTimeout(ctx, r.clientStartLimit()+r.o.OpTimeout)
	defer cancel()
	a.err = guarded(func() (err error) {
		a.Reading, err = reader.ReadReplica(ctx, r.o.Cluster, n, key)
		return err
	})
	return a
}

// readAhead reads keys concurrently, if the target allows that, and keeps the answers for
// [finalReads.readReplica]. The history lines of these reads are then written late. That is sound:
// all clients have ended, and the reads of each key keep their order. The first failure ends the
// reading ahead, and readReplica repeats the failed read when it gets to that key.
func (f *finalReads) readAhead(ctx context.Context, keys []string) {
	f.ahead = nil
	target, able := f.reader.(interface{ ConcurrentReads() int })
	if !able || f.o.Workload.FinalRead != nil {
		return
	}
	f.ahead = make(map[keyOnNode]answer)
	var mu sync.Mutex // guards f.ahead
	var next atomic.Int64
	var reading sync.WaitGroup
	read := func(key string) bool {
		nodes, err := f.reader.Replicas(ctx, f.o.Cluster, key)
		for _, n := range f.damagedLast(nodes) {
			if f.damaged(n) {
				break
			}
			if f.skipped(n, key, f.failed[n]) != nil {
				continue
			}
			a := f.ask(ctx, f.reader, n, key)
			if a.err != nil {
				return false
			}
			mu.Lock()
			f.ahead[keyOnNode{key, n}] = a
			mu.Unlock()
		}
		return err == nil
	}
	for range target.ConcurrentReads() {
		reading.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(keys)); i = next.Add(1) - 1 {
				if !read(keys[i]) {
					next.Store(int64(len(keys)))
				}
			}
		})
	}
	reading.Wait()
}
