package final

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/internal/panics"
	"cartwheel/internal/parallel"
)

// readAheadKeys is how many keys are read concurrently before their lines are written. Fewer than
// readAheadKeysMin keys are read one at a time. For more, that would take minutes on a busy machine,
// where each request first waits for a processor.
const readAheadKeys, readAheadKeysMin = 256, 16

// readAheadTime limits each reading ahead, so that slow reads do not delay [keyReader.readDueKeys].
const readAheadTime = time.Second

type keyOnNode struct {
	key  string
	node harness.NodeID
}

type finalReadResult struct {
	harness.Reading
	err error
}

// asGet returns the result as the completion of a get.
func (r finalReadResult) asGet(n harness.NodeID, key string) harness.Op {
	get := harness.Op{F: harness.Get, Key: key, Node: n, Siblings: r.Siblings, Answer: r.Answer}
	return harness.Complete(get, r.err)
}

func (r *phase) readThroughNode(
	ctx context.Context, reader harness.ReplicaReader, n harness.NodeID, key string,
) (f finalReadResult) {
	ctx, cancel := context.WithTimeout(ctx, r.opts.ClientStartLimit+r.opts.OpTimeout)
	defer cancel()
	f.err = panics.Catch(func() (err error) {
		f.Reading, err = reader.ReadReplica(ctx, r.opts.Cluster, n, key)
		return err
	})
	return f
}

// readAhead reads keys concurrently, if the target allows that, and keeps the answers for
// [keyReader.readReplica]. The history lines of these reads are then written late. That is sound:
// all clients have ended, and the reads of each key keep their order. The first failure ends the
// reading ahead, and readReplica repeats the failed read when it gets to that key.
//
// readAhead returns after how many of the keys to call it again.
func (f *keyReader) readAhead(ctx context.Context, keys []string) (covered int) {
	f.prefetched, keys = nil, keys[:min(len(keys), readAheadKeys)]
	readers := optional.TraitsOf(f.opts.Target).ConcurrentReads
	if readers == 0 || f.opts.Workload.FinalRead != nil {
		return len(keys)
	}

	f.prefetched = make(map[keyOnNode]finalReadResult)
	var failures []harness.Op
	var mu sync.Mutex // guards f.prefetched and failures
	var next atomic.Int64
	read := func(key string) bool {
		nodes, err := f.reader.Replicas(ctx, f.opts.Cluster, key)
		for i, n := range f.sortDamagedLast(f.equal.inOrderOfReads(key, nodes)) {
			if f.isDamaged(n) {
				break
			}
			if f.equal.skips(key, i, n) || f.skipReason(n, key, f.node(n).errors) != nil || !f.takesRepeatedReads(n) {
				continue
			}
			r := f.readThroughNode(ctx, f.reader, n, key)

			mu.Lock()
			if r.err == nil {
				f.prefetched[keyOnNode{key, n}] = r
			} else {
				failures = append(failures, r.asGet(n, key))
			}
			mu.Unlock()

			if r.err != nil {
				return false
			}
		}
		return err == nil
	}

	end := f.Now() + readAheadTime
	parallel.Each(make([]struct{}, readers), func(int, struct{}) {
		for i := next.Add(1) - 1; i < int64(len(keys)); i = next.Add(1) - 1 {
			if !read(keys[i]) {
				next.Store(int64(len(keys)))
			}
			if f.Now() > end {
				return
			}
		}
	})

	for _, done := range failures {
		f.recordSideRequest(done)
	}
	return min(int(next.Load()), len(keys))
}
