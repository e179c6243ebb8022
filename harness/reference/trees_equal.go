package reference

import (
	"context"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/merkle"
)

// isOnlyComparingTrees reports whether a node has nothing left to do but compare its trees with
// more peers. One comparison must have succeeded since its last change, to show that anti-entropy
// runs.
func isOnlyComparingTrees(st client.Status) bool {
	return st.Live == 1 && st.Damage == "" && !mayHaveUnsentChanges(st) &&
		slices.ContainsFunc(st.Peers, func(p client.PeerStatus) bool {
			return p.Compared && p.CleanAge < st.WriteAge
		})
}

// areTreesEqual reports whether the nodes would find no difference in their remaining comparisons.
// They compare with one peer every two seconds, so waiting for that costs a run about ten seconds.
// It only reads: a difference is left for the store to repair.
func areTreesEqual(ctx context.Context, c harness.Cluster, all map[harness.NodeID]client.Status) (bool, error) {
	first := slices.Min(slices.Collect(maps.Keys(all)))
	for _, st := range all {
		if !st.Settled && (!isOnlyComparingTrees(st) || st.Version != all[first].Version) {
			return false, nil
		}
	}

	layout, err := callAdmin(ctx, c, first, adaptAdminMethod((*client.Admin).Ring))
	if err != nil {
		return false, err
	}

	var reports []client.TreeReport
	for n := range all {
		report, err := callAdmin(ctx, c, n, func(ctx context.Context, a *client.Admin) (client.TreeReport, error) {
			return a.Trees(ctx, false)
		})
		if err != nil {
			return false, err
		}
		reports = append(reports, report)
	}
	return ownerMerkleRootsAgree(layout, reports), nil
}

// ownerMerkleRootsAgree reports whether all owners of each partition have reported the same Merkle
// root.
func ownerMerkleRootsAgree(layout client.Layout, reports []client.TreeReport) bool {
	roots := make(map[store.NodeID]map[int]merkle.Sum) // an empty tree is absent
	for _, r := range reports {
		roots[r.Node] = make(map[int]merkle.Sum)
		for _, tree := range r.Trees {
			roots[r.Node][int(tree.Partition)] = tree.Root
		}
	}

	for p, preference := range layout.Partitions {
		for _, owner := range preference[:layout.Replicas] {
			if roots[owner] == nil || roots[owner][p] != roots[preference[0]][p] {
				return false
			}
		}
	}
	return len(layout.Partitions) > 0
}
