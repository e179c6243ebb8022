package runner

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/panics"
	"cartwheel/internal/parallel"
)

// A store with few keys finishes moving them to a new owner before a fault that is aimed at the
// transfer can begin. So a run with such a fault first fills the cluster with extra keys. These
// keys are not in the history: reading them all on every node would take longer than the run.
const (
	prefillKeyCount       = 8000 // in a cluster, over all runs of a [Series]
	prefillValueBytes     = 512  // of a value
	prefillTimeLimit      = 15 * time.Second
	prefillWritersPerNode = 3 // for each node
)

// waitsForDataTransfer reports whether a fault waits for data to move between members.
func waitsForDataTransfer(f harness.Fault) bool {
	return f.On != nil && harness.Fault{Kind: f.On.During}.Does(harness.ChangesMembers)
}

// writeFillerKeys writes keys until the cluster has enough, the time is up, or the store refuses
// them.
func (r startPhase) writeFillerKeys(ctx context.Context) {
	var filled int64
	if r.opts.Series != nil {
		filled = r.opts.Series.prefilledKeys
	}

	w := r.opts.Workload
	if filled >= prefillKeyCount || r.opts.Connect == nil || w.FinalRead != nil ||
		!w.Terms.Has(harness.Put) || !slices.ContainsFunc(r.recording.Plan.Schedule, waitsForDataTransfer) {
		return
	}

	plan := harness.Plan{Workload: "register"}
	plan.Terms.Prefix = w.Terms.Prefix + "0fill-"
	plan.Terms.Traffic.ValueBytes = prefillValueBytes
	target := r.opts.Connect(plan)
	if c, ok := target.(io.Closer); ok {
		defer func() { _ = panics.Catch(c.Close) }() // a failure to close does not affect the run
	}

	deadline := r.now() + min(prefillTimeLimit, r.opts.StartLimit)
	var begun, written atomic.Int64
	parallel.Each(slices.Repeat(r.initialClientNodes(), prefillWritersPerNode), func(_ int, n harness.NodeID) {
		_ = panics.Catch(func() error { // the load will show what is wrong
			return r.prefillThroughNode(ctx, target, n, &written, func() (int64, bool) {
				i := begun.Add(1)
				return i, filled+i <= prefillKeyCount && r.now() < deadline
			})
		})
	})

	filled += written.Load()
	if r.opts.Series != nil {
		r.opts.Series.prefilledKeys = filled
	}
	r.progress.addNote(fmt.Sprintf("the cluster has %d further keys, so that moving them takes time", filled))
}

// prefillThroughNode writes keys through one client of node n. next gives the number of each key,
// and says when to stop. The first error also ends the writing.
func (r startPhase) prefillThroughNode(
	ctx context.Context,
	target harness.Target,
	n harness.NodeID,
	written *atomic.Int64,
	next func() (i int64, more bool),
) error {
	ctx, cancel := context.WithTimeout(ctx, min(prefillTimeLimit, r.opts.StartLimit)+r.opts.OpTimeout)
	defer cancel()

	client, err := target.Open(ctx, r.opts.Cluster, n)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }() // a failure to close does not affect the run

	for i, more := next(); more; i, more = next() {
		key := strconv.FormatInt(i, 10)
		if _, err := client.Put(ctx, key, "v"+key, nil, r.opts.Workload.Write); err != nil {
			return err
		}
		written.Add(1)
	}
	return nil
}
