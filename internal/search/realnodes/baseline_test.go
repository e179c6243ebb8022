package realnodes

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/engine"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/hunt"
	"cartwheel/internal/search/repro"
)

// A simulatedBug shows in a run of its workload with some probability.
type simulatedBug struct {
	sighting
	current, baseline float64
}

// isRed simulates a hunt with so many runs, and reports whether it finds a regression.
func isRed(random *rand.Rand, bugs []simulatedBug, runs int) bool {
	p := plannerOf(offer(true), engine.Test{}, 0, state{})
	c := new(comparison)
	p.comparison = c
	for n := range runs {
		r, isReplay := replays{onlyLikely: 3*n < 2*runs}.next(p)
		o := &observation{Checks: []string{""}, Test: r.testID()}
		if !isReplay {
			r.Seed, r.Workload = uint64(n), "w0+w1+w2+w3+w4"
		}
		e := entry{Round: r, Observed: o}
		for _, bug := range bugs {
			rate := bug.current
			if r.OnBaseline {
				rate = bug.baseline
			}
			if !strings.Contains(r.Workload, bug.Workload) || random.Float64() >= rate {
				continue
			}
			bug.Size = int(math.Pow(30, random.Float64())) // violations come in bursts
			o.Sightings = append(o.Sightings, bug.sighting)
			if g := (hunt.Group{Kind: hunt.Kind{Name: bug.Symptom}}); !r.OnBaseline {
				e.Suspects = append(e.Suspects, suspect{Group: g, Sighting: bug.sighting, Run: repro.Run{Test: r.Test}})
			}
		}
		c.learn(p, e)
	}
	return slices.ContainsFunc(c.groups(), func(g hunt.Group) bool { return c.isRegression(g.Name) })
}

func TestOnlyANewBugMakesSimulatedHuntsRed(t *testing.T) {
	const hunts = 200
	for _, c := range []struct {
		runs        int
		old, new    float64 // the rates of ten old bugs, where 0 is random, and of a new bug
		least, most int     // percent of the hunts
	}{
		{12, 0, 0, 0, 4},
		{12, 0.5, 0, 0, 4},
		{70, 0, 0, 0, 4},
		{70, 0.1, 0, 0, 4},
		{70, 0.3, 0, 0, 4},
		{70, 0.5, 0, 0, 4},
		{70, 0.9, 0, 0, 4},
		{12, 0, 1, 70, 100},
		{30, 0, 0.9, 90, 100},
		{70, 0, 0.7, 90, 100},
		{70, 0, 0.9, 98, 100},
	} {
		random, red := rand.New(rand.NewPCG(1, 2)), 0
		for range hunts {
			bugs := []simulatedBug{{sighting{Symptom: "new", Workload: "w0"}, c.new, 0}}
			for i := range 10 {
				rate := cmp.Or(c.old, random.Float64())
				old := sighting{Symptom: fmt.Sprint(i), Workload: fmt.Sprint("w", i%5)}
				bugs = append(bugs, simulatedBug{old, rate, rate})
			}
			if isRed(random, shuffled(random, bugs), c.runs) {
				red++
			}
		}
		t.Logf("%+v: %d of %d hunts are red", c, red, hunts)
		if 100*red < c.least*hunts || 100*red > c.most*hunts {
			t.Fail()
		}
	}
}

func TestTheAnswerFollowsFromTheReplays(t *testing.T) {
	for _, c := range []struct {
		size int
		trial
		want hunt.Answer
	}{
		{5, trial{}, hunt.Undecided},
		{5, trial{nil, []int{1}, 1}, hunt.InBaseline},
		{5, trial{[]int{4, 9}, []int{0, 0}, 0}, hunt.Undecided},
		{5, trial{[]int{4, 9, 1}, []int{0, 0, 0, 0}, 0}, hunt.Regression},
		{5, trial{[]int{4, 9, 1}, []int{0, 0, 0, 0}, 3}, hunt.Undecided},
		{5, trial{[]int{900, 0, 0}, []int{0, 0, 0}, 0}, hunt.Undecided}, // one burst is one run
		{941, trial{nil, []int{2}, 2}, hunt.Undecided},
		{941, trial{[]int{3}, []int{2}, 2}, hunt.InBaseline},
		{941, trial{[]int{800, 950, 700}, []int{2, 1, 3, 1}, 3}, hunt.Regression},
	} {
		if got := c.decide(c.size, 0); got.Answer != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestABaselineRunThatCouldNotCheckIsNoEvidence(t *testing.T) {
	s := &suspect{Sighting: sighting{Check: "set recency"}, Operations: map[string]int{"t": 100}}
	s.Group.Name, s.Run.Faults = "a under kill", []harness.Fault{{Kind: "kill"}}
	checks, kinds := []string{"set recency"}, []string{"kill"}
	c := comparison{baseline: []observation{
		{Test: "t", Checks: checks, Kinds: kinds, Operations: 90},
		{Test: "t", Checks: checks, Kinds: kinds, Operations: 9},
		{Test: "t", Checks: checks, Operations: 90},
		{Test: "t", Kinds: kinds, Operations: 90},
	}}
	if o := observe(ended(round{}, harness.Unknown), nil); len(o.Checks) > 0 {
		t.Errorf("an unknown run has checked %q", o.Checks)
	}
	if got := c.trial(s, "t").baseline; len(got) != 1 {
		t.Errorf("got %v", got)
	}
}

// against hunts a store in which some builds lose a write after each restart.
func against(t *testing.T, old, stateFile string, faulty ...string) (hunt.Result, string) {
	s, h := newFakeStore(), &Hunt{Baseline: "build=" + old, StateFile: stateFile}
	h.Workloads, h.Knobs.Time = []string{"unique"}, 8*time.Second
	s.dropsIn = map[string]func(string) bool{}
	for _, build := range faulty {
		s.dropsIn[build] = func(string) bool { return s.restarts.Swap(0) > 0 }
	}
	return s.hunt(t, h, "kill=one", 1)
}

func TestAHuntWithABaselineFailsOnlyForARegression(t *testing.T) {
	for _, c := range []struct {
		old     string
		faulty  []string
		verdict harness.Verdict
		answer  hunt.Answer
	}{
		{"old", []string{"old"}, harness.Valid, ""},
		{"old", []string{"old", "new"}, harness.Valid, hunt.InBaseline},
		{"old", []string{"new"}, harness.Invalid, hunt.Regression},
		{"read-only", []string{"new"}, harness.Unknown, ""},
		{"broken", nil, harness.Unknown, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, out := against(t, c.old, "", c.faulty...)
			if got := append(r.Groups, hunt.Group{})[0].Comparison; r.Verdict != c.verdict || got.Answer != c.answer {
				t.Errorf("%+v: got %s, %+v, %q\n%s", c, r.Verdict, got, r.Problems, out)
			}
		})
	}
}

func TestARegressionStaysUntilItIsFixed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "state.json")
		for night, c := range []struct {
			faulty  string
			replays int
		}{{"new", 7}, {"new", 2}, {"", 5}, {"", 0}} {
			r, out := against(t, "old", file, c.faulty)
			if (r.Verdict == harness.Valid) != (c.faulty == "") || strings.Count(out, ", replay of") != c.replays {
				t.Errorf("night %d: %s\n%s", night, r.Verdict, out)
			}
		}
	})
}

func TestAnUnknownRunIsExcusedIfTheBaselineIsUnknownToo(t *testing.T) {
	for old, thin := range map[harness.Verdict]int{harness.Unknown: 1, harness.Valid: 0} {
		h := judging(t, engine.Test{})
		h.planner.comparison = new(comparison)
		h.conclude(t.Context(), ended(drawnUnder("kill"), harness.Unknown))
		for _, v := range []harness.Verdict{harness.Valid, old} { // the trial start, and the replay
			r, _ := h.planner.next(0, nil)
			h.conclude(t.Context(), ended(r, v))
		}
		if n := h.log.Part.Tally; n.Unknown != 1 || n.Thin != thin {
			t.Errorf("with a baseline that is %s: %+v", old, n)
		}
	}
}

func TestReplaysCanShowAFailureOfTheKeysOfEarlierRuns(t *testing.T) {
	lost := failure.Symptom{Checker: "earlier", Anomaly: harness.Anomaly{Kind: "lost-write"}}
	s := &suspect{Sighting: sightingOf(failure.Instance{Symptom: lost})}
	c := comparison{baseline: []observation{
		{Checks: []string{anyCheck}},
		{Sightings: []sighting{{Symptom: "lost-write", Workload: "unique", Size: 4}}},
	}}
	if got := c.trial(s, "").baseline; !slices.Equal(got, []int{0, 4}) {
		t.Errorf("got %v", got)
	}
}
