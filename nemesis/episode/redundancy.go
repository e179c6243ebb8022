package episode

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/redundancy"
	"cartwheel/nemesis"
	"cartwheel/nemesis/schedule"
)

// The names of the checks of redundancy. They have no planned rounds: the runner sends requests
// during each pause of their schedule, see package redundancy.
const (
	Redundancy               = redundancy.Name
	RedundancyWithoutRestart = redundancy.Name + ".no-restart"
)

var redundancyChecks = []Episode{
	{
		Name: Redundancy, Sentence: "each node is paused in turn, before and after a restart of all nodes",
		nemesis: "pause=one,kill=all",
	},
	{Name: RedundancyWithoutRestart, Sentence: "each node is paused in turn", nemesis: "pause=one"},
}

const redundancyCheckLength = time.Minute

// ChecksRedundancy reports whether the episode is a check of redundancy.
func (e Episode) ChecksRedundancy() bool { return redundancy.IsEpisode(e.Name) }

// redundancySchedule looks at the nodes before it restarts them, because a restart may revive a
// replica. Each pause has a second try, which the runner needs only if the first one fails.
func (e Episode) redundancySchedule(nodes []harness.NodeID, layout harness.Layout) []harness.Fault {
	var faults []harness.Fault
	for _, n := range redundancy.NodesToTakeAway(nodes, layout) {
		pause := harness.Fault{Kind: nemesis.PauseKind, Name: "one", Nodes: []harness.NodeID{n}}
		faults = append(faults, pause, pause)
	}
	if e.Name == Redundancy {
		faults = slices.Concat(faults, []harness.Fault{{Kind: nemesis.KillKind, Name: "all", Nodes: nodes}}, faults)
	}

	turn := redundancyCheckLength / time.Duration(len(faults)+1)
	for i := range faults {
		faults[i].Start = time.Duration(i+1) * turn
		faults[i].Stop = faults[i].Start + turn/2
	}
	return schedule.Merge(faults)
}
