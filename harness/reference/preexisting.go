package reference

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/replica"
	"cartwheel/store/client"
)

var _ harness.Preparer = (*Target)(nil)

// Prepare runs what precedes the load on a simulated cluster, if anything: restoring the data of
// an earlier release, or growing from one node.
func (t *Target) Prepare(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	switch {
	case !harness.Simulated(c.World()):
		return nil
	case t.settings.Release != "":
		return t.restoreOldReleaseArchives(ctx, c, n)
	case t.settings.GrowsFromOneNode && n == c.Nodes()[0]:
		return t.writeGrowthKeys(ctx, c, n)
	case t.settings.GrowsFromOneNode:
		return t.joinUnderLoad(ctx, c, n)
	}
	return nil
}

// checkPreexistingValues checks that a quiescent node still holds the values that were written to
// its keys before the run.
func (t *Target) checkPreexistingValues(ctx context.Context, c harness.Cluster, n harness.NodeID) (err error) {
	var values map[string][]string
	switch {
	case t.settings.Release != "":
		if values, err = valuesWrittenByRelease(t.settings.Release); err != nil {
			return err
		}
	case t.settings.GrowsFromOneNode:
		values = t.growthKeys.values()
	}

	for _, key := range slices.Sorted(maps.Keys(values)) {
		held, err := readReplica(ctx, c, n, key)
		if err != nil {
			return err
		}
		var got []string
		for _, s := range client.Live(held.Siblings) {
			got = append(got, string(s.Value))
		}
		slices.Sort(got)
		t.expectContract(n, len(held.Owners) == Replicas, "key %q has the owners %v", key, held.Owners)

		what := fmt.Sprintf("it has %q of key %q, and before the run it was %q", got, key, values[key])
		if held.Owner && len(got) == 0 && len(values[key]) > 0 {
			t.recordViolation(replica.EarlierValuesKept, n, what)
		} else {
			t.expectContract(n, !held.Owner || slices.Equal(got, values[key]), "%s", what)
		}
	}
	return nil
}
