package final

import (
	"context"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/internal/panics"
)

// earlierKeyDeletesPerRun is how many keys of an earlier run each later run deletes, until half are
// gone.
const earlierKeyDeletesPerRun = 10

// deleteSomeEarlierRunKeys deletes some keys of an earlier run, now that the store has settled. The
// keys may have moved to other nodes since they were written, and later runs check that they stay
// deleted. The series stops tracking a key unless its delete is acknowledged and shows on every
// node.
func (r *phase) deleteSomeEarlierRunKeys(
	ctx context.Context, e *earlierRunKeys, target harness.Target, reader harness.ReplicaReader, nodes []harness.NodeID,
) {
	if !e.plan.Terms.Has(harness.Delete) || len(nodes) == 0 {
		return
	}

	client, err := target.Open(ctx, r.opts.Cluster, nodes[0])
	if err != nil {
		return
	}
	defer func() { _ = panics.Catch(client.Close) }() // a failure to close does not affect the run

	do := func(op harness.Op) harness.Op {
		ctx, cancel := context.WithTimeout(ctx, r.opts.OpTimeout)
		defer cancel()

		op.Node = nodes[0]
		return r.recordSideRequest(r.opts.Workload.Perform(ctx, client, op))
	}

	for i := 0; i < earlierKeyDeletesPerRun && len(e.puts) > len(e.deleted)+1; i++ {
		key := e.puts[0]
		read := do(harness.Op{F: harness.Get, Key: key.Key, Value: key.Value})
		if !property.ShowsEarlierRunValue(read) {
			return
		}

		e.puts = e.puts[1:]
		if do(harness.Op{F: harness.Delete, Key: key.Key, Context: read.Token}).Kind != harness.OK {
			return
		}

		key.Action, key.Element = harness.Delete, fmt.Sprint(r.opts.Plan.Seed)
		if slices.ContainsFunc(nodes, func(n harness.NodeID) bool {
			read := r.readAside(ctx, reader, n, key.Key)
			read.Action = harness.Delete
			return !property.ShowsEarlierRunValue(read)
		}) {
			return
		}
		e.deleted = append(e.deleted, key)
	}
}
