package reference

import (
	"context"

	"cartwheel/harness"
	"cartwheel/store/client"
)

// Find returns the nodes that have a role, according to the ring or to the hints that nodes hold.
// The coordinator is the first owner of the key. It coordinates requests that reach a node that is
// no owner (section 4.3 of the Dynamo paper).
func (t *Target) Find(ctx context.Context, c harness.Cluster, r harness.Role) ([]harness.NodeID, error) {
	if r.Name == harness.HintHolder {
		return nodeWithMostHints(ctx, c), nil
	}
	owners, err := t.Replicas(ctx, c, r.Key)
	if err != nil {
		return nil, err
	}
	return r.SelectOwners(owners)
}

// nodeWithMostHints returns the node that holds the most hints, or none if there are no hints.
// Nodes that do not answer are skipped.
func nodeWithMostHints(ctx context.Context, c harness.Cluster) []harness.NodeID {
	var whom []harness.NodeID
	most := uint64(0)
	for _, n := range c.Nodes() {
		stats, err := callAdmin(ctx, c, n, func(ctx context.Context, a *client.Admin) ([]client.HintStat, error) {
			return a.HintStats(ctx)
		})
		if err != nil {
			continue
		}
		held := uint64(0)
		for _, s := range stats {
			held += s.Hints
		}
		if held > most {
			whom, most = []harness.NodeID{n}, held
		}
	}
	return whom
}
