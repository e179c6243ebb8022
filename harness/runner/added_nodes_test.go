package runner

import (
	"slices"
	"testing"

	"cartwheel/harness"
	"cartwheel/nemesis/grudge"
)

func TestAddedNodeIsOnTheLargerSide(t *testing.T) {
	all := []harness.NodeID{"n1", "n2", "n3", "n4", "n5", "n6"}
	for size := 2; size < len(all); size++ {
		old, grown, side := all[:size], all[:size+1], all[:size/2]
		check := func(f harness.Fault, want []harness.Link) {
			got := linksWithAddedNode(f, old, all[size])
			lacks := func(l harness.Link) bool { return !slices.Contains(got, l) }
			if len(got) != len(want) || slices.ContainsFunc(want, lacks) {
				t.Errorf("%v became %v, want %v", f.Links, got, want)
			}
		}
		check(harness.Fault{Nodes: side, Links: grudge.LinksAcross(old, side)}, grudge.LinksAcross(grown, side))
		check(harness.Fault{Links: grudge.All(old)}, grudge.All(grown))
	}
}
