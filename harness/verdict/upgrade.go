package verdict

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
)

// mixedVersionCoverage reports how many operations succeeded while nodes ran two versions. It
// counts only the stages of an upgrade in which nodes of both versions served, since otherwise one
// version may have worked alone. If there is no such stage, it returns a doubt.
func mixedVersionCoverage(p harness.Plan, faults []harness.FaultRecord, h *batch.History) (remark, doubt []string) {
	upgrades := make(map[harness.NodeID]harness.Evidence)
	var restarts []time.Duration // each restart begins a new stage
	for _, f := range faults {
		if f.Fault.Upgrade && f.Evidence.IsVerified() {
			restarts = append(restarts, f.Evidence.Healed)
			for _, n := range f.Fault.Nodes {
				upgrades[n] = f.Evidence
			}
		}
	}

	if len(upgrades) == 0 || len(p.Nodes) == 1 {
		return nil, nil
	}

	slices.Sort(restarts)
	stages := make([]struct{ old, upgraded int }, len(restarts)+1)
	for r := range h.Requests().All() {
		if r.Done.Kind != harness.OK {
			continue
		}
		op := r.Inv
		stage, _ := slices.BinarySearch(restarts, op.Time)
		switch e, ever := upgrades[op.Node]; {
		case !slices.Contains(p.Nodes, op.Node): // an added node may run either version
		case ever && op.Time > e.Healed:
			stages[stage].upgraded++
		case !ever || r.Done.Time < e.Injected:
			stages[stage].old++
		}
	}

	served := 0
	for _, s := range stages {
		if s.old > 0 && s.upgraded > 0 {
			served += s.old + s.upgraded
		}
	}

	if served == 0 {
		return nil, []string{"nodes of the old and the new version never served side by side: " +
			"read their logs, or raise --time"}
	}

	return []string{
		story.Count(served, "operation", "operations") + " succeeded while nodes ran both versions",
	}, nil
}
