package engine

import (
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis"
)

// How faults of different kinds overlap.
const (
	OverlapRandom  = "random"  // each kind is planned independently; the default
	OverlapNone    = "none"    // the kinds take turns
	OverlapWindows = "windows" // they take turns, and further faults are aimed at moving data
)

// TakesTurns reports whether the kinds of fault come one after another.
func (t Test) TakesTurns() bool { return t.Overlap == OverlapNone || t.Overlap == OverlapWindows }

// turns returns the planner of a test that takes turns. events are those of the target file.
func (t Test) turns(pace harness.Pace, events map[string]string) nemesis.Turns {
	return nemesis.Turns{
		Pace: pace, Given: t.timing(harness.Terms{}), Windows: t.Overlap == OverlapWindows,
		Events: slices.Sorted(maps.Keys(events)),
	}
}

// TimeForTurns returns the length of a load in which each of the test's kinds has a full turn.
func (t Test) TimeForTurns(pace harness.Pace, events map[string]string) time.Duration {
	kinds, total := strings.Split(t.withUpgrade(), ","), 3*time.Second
	if t.Nemesis == AllNemeses {
		kinds = Kinds()
	}
	for _, kind := range kinds {
		total += t.turns(pace, events).Length(kind)
	}
	return total.Round(time.Second)
}
