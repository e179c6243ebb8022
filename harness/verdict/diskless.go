package verdict

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
)

// killedDisklessNodes returns the nodes that have lost their data because they have no disk.
func killedDisklessNodes(res harness.Result) (killed []harness.NodeID) {
	for _, r := range res.Faults {
		if r.Fault.Diskless {
			killed = append(killed, r.Fault.Nodes...)
		}
	}
	slices.Sort(killed)
	return slices.DeleteFunc(slices.Compact(killed), res.Plan.Layout.HoldsNoData)
}

// disklessRemarks says what the kills of a store without a disk have not shown.
func disklessRemarks(res harness.Result) (remarks []string) {
	if killed := killedDisklessNodes(res); len(killed) == 1 && len(res.Plan.Nodes) > 1 {
		remarks = append(remarks, "only "+story.Nodes(killed)+" was killed, because the store has no disk; "+
			"other seeds and hunts kill the other nodes")
	}

	isExcused := func(r harness.FaultRecord) bool { return r.Fault.Diskless && !r.Fault.IsLossTolerated() }
	if res.Plan.Terms.Model.HasQuorum() && slices.ContainsFunc(res.Faults, isExcused) {
		remarks = append(remarks, "if a restarted node serves only once it has its data back, state "+
			"`damage: {survives: [wipe]}`, and no stale read is excused")
	}
	return remarks
}
