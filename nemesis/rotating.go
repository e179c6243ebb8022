package nemesis

import (
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/grudge"
)

// Rotating isolates or kills each node in turn, and the next before the last one is back. So every
// replica misses other writes, and is needed for quorums at once, before repair can have reached
// it. Of three replicas, each pair is the only quorum for a while.
const Rotating = "rotating"

// planRotating takes away the nodes of a fault for about its length each, twice around, as far as
// that fits before the end.
func planRotating(r *rand.Rand, f harness.Fault, nodes []harness.NodeID, end time.Duration) (plan []harness.Fault) {
	order := slices.Repeat(shuffledCopy(r, f.Nodes), 2)
	step := min((f.Stop-f.Start)*3/4, (end-f.Start)/3)
	for i := range order {
		one := f
		one.Start = f.Start + time.Duration(i)*step
		if one.Start+step > end {
			break
		}
		one.Stop = min(one.Start+step+step/50, end)
		one.Nodes = order[i : i+1 : i+1]
		if f.Kind == PartitionKind {
			one.Links = grudge.LinksAcross(nodes, one.Nodes)
		}
		plan = append(plan, one)
	}
	return plan
}
