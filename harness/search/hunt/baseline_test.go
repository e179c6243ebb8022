package hunt

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/search/hunt/page"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
)

func TestTrialDecidesFromReplays(t *testing.T) {
	for _, c := range []struct {
		replayEvidence
		want result.Answer
	}{
		{replayEvidence{nil, nil, 5, 0, violationScale}, result.Undecided},
		{replayEvidence{nil, []int{1}, 5, 1, violationScale}, result.InBaseline},
		{replayEvidence{[]int{4, 9}, []int{0, 0}, 5, 0, violationScale}, result.Undecided},
		{replayEvidence{[]int{4, 9, 1}, []int{0, 0, 0, 0, 0}, 5, 0, violationScale}, result.Regression},
		{replayEvidence{[]int{4, 9, 1}, []int{0, 0, 0, 0, 0}, 5, 3, violationScale}, result.Undecided},
		// one burst is one run
		{replayEvidence{[]int{900, 0, 0}, []int{0, 0, 0}, 5, 0, violationScale}, result.Undecided},
		{replayEvidence{nil, []int{2}, 941, 2, violationScale}, result.Undecided},
		{replayEvidence{[]int{3}, []int{2}, 941, 2, violationScale}, result.Undecided},
		{replayEvidence{[]int{800, 950, 700}, []int{2, 1, 3, 1, 2}, 941, 3, violationScale}, result.Regression},
		// of a shorter test
		{replayEvidence{[]int{80, 90, 70}, []int{2, 1, 3, 1, 2}, 941, 3, violationScale}, result.Regression},
		{replayEvidence{[]int{80, 78, 81}, []int{8, 11, 7, 9, 10}, 80, 11, violationScale}, result.Regression},
		{replayEvidence{[]int{80, 78, 81}, []int{40, 51, 37, 49, 30}, 80, 51, violationScale}, result.InBaseline},
		{replayEvidence{[]int{150, 140, 160}, []int{0, 0, 0, 0, 0}, 150, 0, errorScale}, result.Regression},
		{replayEvidence{[]int{150, 140, 160}, []int{11, 14, 9, 12, 10}, 150, 14, errorScale}, result.Regression},
		{replayEvidence{[]int{12, 13, 12}, []int{8, 9, 8, 7}, 12, 9, errorScale}, result.InBaseline},
		{replayEvidence{[]int{2, 1, 2}, []int{0, 0, 0, 0, 0}, 12, 0, errorScale}, result.Undecided},
	} {
		if got := c.decide(0); got.Answer != c.want {
			t.Errorf("%+v: got %+v, want %s", c.replayEvidence, got, c.want)
		}
	}
}

func TestBaselineRunThatCouldNotCheckIsNoEvidence(t *testing.T) {
	s := &suspect{Sighting: observedAnomaly{Check: "set recency"}, Operations: map[string]int{"t": 100}}
	s.Group.Name = "a under kill"
	s.Run.Faults = []harness.Fault{{Kind: "kill", Point: &harness.Point{Function: "kv::flush"}}}
	s.tests = []*replayTest{{id: "t"}}
	s.setFaultKinds()
	checks, kinds := []string{"set recency"}, []string{"kill"}
	c := baselineComparison{baseline: []runObservation{
		{Test: "t", Checks: checks, Kinds: kinds, Operations: 90},
		{Test: "t", Checks: checks, Kinds: kinds, Operations: 9},
		{Test: "t", Checks: checks, Operations: 90},
		{Test: "t", Kinds: kinds, Operations: 90},
		{Test: "t", Checks: checks, Kinds: kinds, Operations: 90, MissedPoint: "kv::flush"},
	}}

	if o := newRunObservation(endedAttempt(round{}, harness.Unknown), nil); len(o.Checks) > 0 {
		t.Errorf("an unknown run has checked %q, want nothing", o.Checks)
	}
	if got := c.evidenceFor(s, "t").baseline; len(got) != 1 {
		t.Errorf("got %v, want one baseline run", got)
	}
}

// huntWithBaseline hunts a store in which some builds lose a write after each restart.
func huntWithBaseline(t *testing.T, old, stateFile string, faulty ...string) (result.Result, string) {
	s, h := newFakeStore(), &Hunt{Baseline: "build=" + old, StateFile: stateFile}
	h.Workloads, h.Job.Time = []string{"unique"}, 8*time.Second
	s.dropsIn = map[string]func(string) bool{}
	for _, build := range faulty {
		s.dropsIn[build] = func(string) bool { return s.restarts.Swap(0) > 0 }
	}
	return s.hunt(t, h, "kill=one", 1)
}

func TestHuntWithABaselineFailsOnlyForARegression(t *testing.T) {
	for _, c := range []struct {
		old     string
		faulty  []string
		verdict harness.Verdict
		answer  result.Answer
	}{
		{"old", []string{"old"}, harness.Valid, ""},
		{"old", []string{"old", "new"}, harness.Valid, result.InBaseline},
		{"old", []string{"new"}, harness.Invalid, result.Regression},
		{"read-only", []string{"new"}, harness.Unknown, ""},
		{"broken", nil, harness.Unknown, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, out := huntWithBaseline(t, c.old, "", c.faulty...)
			if got := append(r.Groups, result.Group{})[0].Comparison; r.Verdict != c.verdict || got.Answer != c.answer {
				t.Errorf("%+v: got %s, %+v, %q; want %s, %v\n%s",
					c, r.Verdict, got, r.Problems, c.verdict, c.answer, out)
			}
		})
	}
}

func TestRegressionStaysUntilItIsFixed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "state.json")
		for night, c := range []struct {
			faulty  string
			replays int
		}{{"new", 8}, {"new", 2}, {"", 2}, {"", 0}} {
			r, out := huntWithBaseline(t, "old", file, c.faulty)
			if (r.Verdict == harness.Valid) != (c.faulty == "") || strings.Count(out, ", replay of") != c.replays {
				t.Errorf("night %d: got %s, want %d replays and a valid hunt only without the bug\n%s",
					night, r.Verdict, c.replays, out)
			}
		}
	})
}

func TestUnknownRunIsComparedLikeFailure(t *testing.T) {
	for _, c := range []struct {
		current, baseline harness.Verdict // of the replays
		want              result.Answer
	}{
		{harness.Unknown, harness.Unknown, result.InBaseline},
		{harness.Unknown, harness.Valid, result.Regression},
		{harness.Valid, harness.Valid, result.Undecided},
	} {
		h := newHuntWithLog(t, engine.Test{})
		h.planner.comparison = new(baselineComparison)

		r := searchRoundWith("none")
		for ok := true; ok; r, ok = h.planner.nextReplay() {
			a := endedAttempt(r, harness.Unknown)
			if r.OnBaseline {
				a.Verdict = c.baseline
			} else if r.Purpose == forComparison {
				a.Verdict = c.current
			}
			a.measurements, a.err = a.measureDegradations()
			h.finishAttempt(t.Context(), a)
		}

		if got := h.planner.comparison.suspects[0].answer(); got != c.want {
			t.Errorf("with replays that are %s, and %s on the baseline: got %s, want %s",
				c.current, c.baseline, got, c.want)
		}
		if got := h.log.Part.Tally.LackingCoverage; got != 1 {
			t.Errorf("%d runs are left to the comparison, want 1", got)
		}
	}
}

func TestReplaysCanShowAFailureOfTheKeysOfEarlierRuns(t *testing.T) {
	lost := failure.Symptom{Checker: "earlier", Kind: "lost-write"}
	s := &suspect{Sighting: newObservedAnomaly(failure.Instance{Symptom: lost}), tests: []*replayTest{{}}}
	c := baselineComparison{baseline: []runObservation{
		{Checks: []string{anyCheck}},
		{Sightings: []observedAnomaly{{Symptom: "lost-write", Workload: "unique", Size: 4}}},
	}}
	if got := c.evidenceFor(s, "").baseline; !slices.Equal(got, []int{0, 4}) {
		t.Errorf("got %v, want [0 4]", got)
	}
}

func TestBudgetDoesNotEndProof(t *testing.T) {
	const name = "not-linearizable without faults in unique"
	for overtime, want := range map[time.Duration]string{
		0:                "UNKNOWN: " + name + " may be a regression: no replay has checked it yet",
		time.Minute:      "UNKNOWN: " + name + " may be a regression: it occurred in ",
		15 * time.Minute: "against none with settings build=old (" + name + ")",
	} {
		synctest.Test(t, func(t *testing.T) {
			s, h := newFakeStore(), &Hunt{Baseline: "build=old", Budget: 10 * time.Second, Overtime: overtime}
			h.Workloads, h.Job.Time = []string{"unique"}, 10*time.Second
			s.dropsIn = map[string]func(string) bool{"new": func(key string) bool { return isInShard(key, 4) }}

			r, out := s.hunt(t, h, "none", 1)

			if got := page.Text(r); !strings.Contains(strings.Split(got, "\n")[0], want) {
				t.Errorf("with an overtime of %v: got the result below, want %q\n%s\n%s", overtime, want, out, got)
			}
		})
	}
}

func TestRegressionIsProvenOnceAndShownByItsReplay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, h := newFakeStore(), &Hunt{Baseline: "build=old"}
		h.Workloads, h.Job.Time = []string{"register+unique"}, 5*time.Second
		s.dropsIn = map[string]func(string) bool{"new": func(key string) bool { return isInShard(key, 2) }}

		r, out := s.hunt(t, h, "none", 1)

		proofs := map[string]int{}
		isRegression := func(g result.Group) bool { return g.Comparison.Answer == result.Regression }
		for _, g := range filter(r.Groups, isRegression) {
			if proofs[g.What]++; proofs[g.What] > 1 {
				t.Errorf("%s was proven in several workloads, want one proof\n%s", g.What, out)
			}

			test, err := engine.LoadTest(filepath.Join(h.Folder, g.First.Run))
			if want := failure.Parse(g.Name).Workload; err != nil || test.Workload != want {
				t.Errorf("the example of %s runs %q (%v), want only %s", g.Name, test.Workload, err, want)
			}
		}
		if len(proofs) == 0 {
			t.Errorf("got no regression, want one\n%s", out)
		}
	})
}
