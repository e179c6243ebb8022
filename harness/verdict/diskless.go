package verdict

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/timeline"
)

// disklessRemarks says what the kills of a store without a disk have not shown.
func disklessRemarks(p harness.Plan, h []harness.Op) (remarks []string) {
	kills := timeline.Attempts(h).Where(func(w timeline.Window) bool { return w.Fault.Diskless })
	killed := slices.DeleteFunc(kills.Nodes(), p.Layout.HoldsNoData)
	switch {
	case len(killed) != 1 || len(p.Nodes) < 2:
	case kills[0].Fault.SurvivesWipe:
		remarks = append(remarks, "only "+story.Nodes(killed)+" was killed, so this run does not show that the "+
			"store keeps its data if each node restarts in turn: add --nemesis kill=rolling")
	default:
		remarks = append(remarks, "only "+story.Nodes(killed)+" was killed, because the store has no disk; "+
			"other seeds and hunts kill the other nodes")
	}

	if p.Terms.Model.HasQuorum() && len(kills.DiskLosses()) > 0 {
		remarks = append(remarks, "if a restarted node serves only once it has its data back, state "+
			"`damage: {survives: [wipe]}`, and no stale read is excused")
	}
	return remarks
}
