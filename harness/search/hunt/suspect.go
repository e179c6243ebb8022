package hunt

import (
	"cmp"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/search/repro"
	"cartwheel/harness/verdict/failure"
	"cartwheel/nemesis"
)

// A suspect is a failure of the current build that may be a regression. Its exported
// fields reach the next hunt.
type suspect struct {
	Group    result.Group    `json:"group"` // with the answer so far
	Sighting observedAnomaly `json:"sighting"`
	Run      repro.Run       `json:"run"` // that discovered the failure; it is no evidence itself
	// The ID of the fault of that run that has most likely caused the example, if any.
	ClosestFault string `json:"closest_fault,omitempty"`
	// That fault on all nodes, for [planner.shortcutRound]; optional.
	OnAllNodes *harness.Fault `json:"on_all_nodes,omitempty"`
	// By test: the violations in each replay of the current build, and the fewest successful
	// operations of a replay that had the failure.
	Replays    map[string][]int `json:"replays,omitempty"`
	Operations map[string]int   `json:"operations,omitempty"`
	Hunts      int              `json:"hunts,omitempty"` // that have passed it on

	// The kinds of fault that the failure probably needs, and those that its run has injected.
	neededKinds, injectedKinds []string

	tests             []*replayTest // from the narrowest to the whole run
	entryIndex        int           // of the run that discovered the failure
	foundByReplay     bool          // that run was the replay of another failure
	foundAgain        int           // later runs of the search that have shown the failure
	hasEarlierReplays bool          // from earlier hunts
	acceptedAs        string        // for a degradation, see [suspect.knownName]
	// A replay of this hunt has shown the failure. Earlier hunts may have had another build.
	recurred            bool
	baselineRechecked   bool // a replay of this hunt has tested the baseline
	inconclusiveReplays int  // replays that could not have shown the failure, since it last recurred
	// Why the last such replay of the baseline could not, if that is known.
	baselineObstacle string
	settled          bool
}

// A replayTest is a test that runs on both builds, with what this hunt's replays of the current
// build have shown about one suspect.
type replayTest struct {
	round
	id string // see [round.testID]

	inconclusiveReplays int            // replays that could not have shown the failure
	failingClusters     []string       // of each replay that has shown it
	example             *result.Group  // from the worst of those replays
	symptoms            map[string]int // how many of those replays have shown each symptom
}

func (s *suspect) answer() result.Answer { return s.Group.Comparison.Answer }

func (s *suspect) wholeRunTest() *replayTest { return s.tests[len(s.tests)-1] }

// testWithID returns nil if the suspect has no such test.
func (s *suspect) testWithID(id string) *replayTest {
	for _, test := range s.tests {
		if test.id == id {
			return test
		}
	}
	return nil
}

// setFaultKinds derives the kinds of fault from the suspect's name and run.
func (s *suspect) setFaultKinds() {
	s.neededKinds, s.injectedKinds = failure.Parse(s.Group.Name).Kinds, failure.FaultKinds(s.Run.Faults)
}

// needsSpontaneousCrash reports whether the failure needs a fault that was not injected, because a
// node has crashed by itself.
func (s *suspect) needsSpontaneousCrash() bool {
	return !containsAll(s.injectedKinds, s.neededKinds)
}

// knownName returns the name of the known failure that accepts the suspect, or "".
func (s *suspect) knownName(known failure.Known) string {
	in := failure.Instance{
		Workload: s.Sighting.Workload, Possible: s.Sighting.Possible,
		Symptom: s.Group.Symptom(),
	}
	return known.EntryOf(in.Among(known.Names()))
}

// bugName is the same for the suspects that may well be symptoms of one bug, if one replay shows them:
// those that need the same faults, or else those of one anomaly or key.
func (s *suspect) bugName() string {
	return cmp.Or(strings.Join(s.neededKinds, ","), failure.AnomalyKind(cmp.Or(s.Group.SameCauseAs, s.Group.Name)))
}

// isProbablySameBug reports whether a suspect has the faults of a regression, and a symptom that most
// of the replays of its proof have shown.
func (s *suspect) isProbablySameBug(regression *suspect, proof *replayTest) bool {
	own, other := s.Sighting, regression.Sighting
	possible := own.Possible
	kills := func(kind string) bool { return harness.Fault{Kind: kind}.Does(harness.KillsNodes) }
	if slices.ContainsFunc(possible, kills) {
		possible = append(slices.Clip(possible), nemesis.KillKind) // a power loss or a crash is also a kill
	}

	switch {
	case s.Group.SameCauseAs == regression.Group.Name, regression.Group.SameCauseAs == s.Group.Name:
		return true
	case !containsAll(possible, regression.neededKinds):
		return false
	case own.isDegradation():
		return own.anomalyKind() == other.anomalyKind() || other.Workload == "" || own.Workload == other.Workload
	}
	return own.Symptom == other.Symptom || 2*proof.symptoms[own.Symptom] > len(proof.failingClusters)
}

// isTestedBy reports whether a run has shown the failure, or could have.
func (s *suspect) isTestedBy(o runObservation) bool {
	switch {
	case o.violationCount(s.Sighting) > 0:
		return true
	case !slices.Contains(o.Checks, s.Sighting.Check):
		return false
	case o.MissedPoint != "" && s.mayNeedCrashPoint():
		return false
	}

	injected := intersection(s.neededKinds, s.injectedKinds)
	return containsAll(o.Kinds, injected) && o.Operations >= s.operationsNeeded(o.Test)
}

// operationsNeeded returns the successful operations with which a replay could show the failure.
func (s *suspect) operationsNeeded(testID string) int {
	if slices.ContainsFunc(s.Replays[testID], func(size int) bool { return size >= manyViolations }) {
		return s.Operations[testID] / 8
	}
	return s.Operations[testID] / 2
}

// mayNeedCrashPoint reports whether a fault that may have caused the failure was aimed at a point.
func (s *suspect) mayNeedCrashPoint() bool {
	kinds := s.neededKinds
	if len(kinds) == 0 {
		kinds = s.Sighting.Possible
	}
	return slices.ContainsFunc(s.Run.WithOnlyKinds(kinds).Faults, func(f harness.Fault) bool { return f.Point != nil })
}

// isTooRare reports whether further replays are unlikely to decide on the failure.
func (s *suspect) isTooRare() bool {
	all, missed := 0, 0
	for _, runs := range s.Replays {
		all += len(runs)
		missed += len(runs) - countAtLeast(runs, s.Sighting.scale().smallest)
	}
	return s.answer() != result.Regression && (missed >= replayMissesMax || all >= replaysMax)
}

// carriesOverToNextHunt reports whether the state passes the suspect on to the next hunt.
func (s *suspect) carriesOverToNextHunt() bool {
	return s.answer() == result.Regression ||
		s.answer() == result.Undecided && !s.isTooRare() && s.Hunts < undecidedHuntsMax
}
