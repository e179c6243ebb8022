package engine

import (
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/uptime"
	"cartwheel/nemesis"
)

// How faults of different kinds overlap.
const (
	OverlapRandom  = "random"  // each kind is planned independently; the default
	OverlapNone    = "none"    // the kinds take turns
	OverlapWindows = "windows" // they take turns, and further faults are aimed at moving data
)

// RunsFaultKindsInSequence reports whether the kinds of fault come one after another.
func (t Test) RunsFaultKindsInSequence() bool {
	return t.Overlap == OverlapNone || t.Overlap == OverlapWindows
}

// faultTurnPlanner returns the planner of a test that takes turns. events are those of the target
// file.
func (t Test) faultTurnPlanner(terms harness.Terms, events map[string]string) nemesis.Turns {
	turns := nemesis.Turns{
		TimeLimits:     terms.TimeLimits,
		TimingOverride: t.faultTiming(harness.Terms{}),
		Windows:        t.Overlap == OverlapWindows,
		Events:         slices.Sorted(maps.Keys(events)),
		Outage:         uptime.MinFaultTimeForOutage(terms.TimeLimits),
		Nodes:          t.Nodes,
		Changes:        t.MayHaveEffect(harness.ChangesMembers),
	}

	claim, _ := uptime.Parse(terms.Availability) // the store has reported errors
	for turns.Tolerated+1 < t.Nodes && claim.ToleratesDown(t.Nodes, turns.Tolerated+1) {
		turns.Tolerated++
	}
	return turns
}

// LoadTimeForFaultTurns returns the length of a load in which each of the test's kinds has a full
// turn.
func (t Test) LoadTimeForFaultTurns(pace harness.TimeLimits, events map[string]string) time.Duration {
	full, _ := t.fullAndMinLoadTimes(harness.Terms{TimeLimits: pace, Availability: t.Availability}, events)
	return full
}

// faultTurnMin is the least time for each kind beside faults that must not be shortened.
const faultTurnMin = 2 * time.Second

// fullAndMinLoadTimes returns the length of a load with full turns, and the least in which the
// faults that test availability last long enough. That is 0 if there are none.
func (t Test) fullAndMinLoadTimes(terms harness.Terms, events map[string]string) (full, least time.Duration) {
	const ends = 3 * time.Second // before the first turn and after the last
	kinds, turns := strings.Split(t.nemesesWithUpgrade(), ","), t.faultTurnPlanner(terms, events)
	if t.Nemesis == AllNemeses {
		kinds = FaultKinds()
	}
	for _, kind := range kinds {
		full += turns.Length(kind)
		least += turns.Reserved(kind)
	}
	if least > 0 {
		least += ends + time.Duration(len(kinds))*faultTurnMin
	}
	return (ends + full).Round(time.Second), least.Round(time.Second)
}
