// These thousands of hunts run in one goroutine, so the race detector would only slow them down.

//go:build !race

package realnodes

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/engine"
	"cartwheel/internal/search/hunt"
	"cartwheel/internal/search/repro"
)

// A simulatedBug shows in a run of its workload with some probability.
type simulatedBug struct {
	observedAnomaly
	current, baseline float64
}

// A simulatedHunt applies the rules for the budget, the replays and the decision to a store with
// simulated bugs. All runs take the same time, the state is empty, and the machine is busy.
type simulatedHunt struct {
	*planner
	random  *rand.Rand
	bugs    []simulatedBug
	runTime time.Duration
}

func (h *simulatedHunt) nextRound() (round, bool) {
	if r, ok := (replaySource{onlyLikely: true}).next(h.planner); ok {
		return r, true
	}
	if h.mayStartSeed(h.replayAndShrinkReserve()) {
		test := engine.Test{Seed: uint64(len(h.log)), Workload: "w0+w1+w2+w3+w4", Time: h.runTime / 2}
		return round{Purpose: forSearch, Test: test}, true
	}
	return replaySource{}.next(h.planner)
}

func (h *simulatedHunt) runRound(r round) {
	o := &runObservation{Checks: []string{anyCheck}}
	e := logEntry{Round: r, Observed: o, Took: h.runTime}
	if r.countsAsSeedRun() {
		e.Finding = &hunt.Finding{Record: hunt.Record{Spent: map[string]time.Duration{hunt.LoadActivity: r.Time}}}
		h.part.Tally.Seeds++
		h.part.Tally.Faults++
	} else {
		o.Test = r.testID()
	}

	for _, bug := range h.bugs {
		rate := bug.current
		if r.OnBaseline {
			rate = bug.baseline
		}
		if !strings.Contains(r.Workload, bug.Workload) || h.random.Float64() >= rate {
			continue
		}

		bug.Size = int(math.Pow(30, h.random.Float64())) // violations come in bursts
		o.Sightings = append(o.Sightings, bug.observedAnomaly)
		if g := (hunt.Group{Kind: hunt.Kind{Name: bug.Symptom}}); !r.OnBaseline {
			e.Suspects = append(e.Suspects, suspect{
				Group: g, Sighting: bug.observedAnomaly, Run: repro.Run{Test: r.Test},
			})
		}
	}
	h.applyEntry(e)
}

func (h *simulatedHunt) run() harness.Verdict {
	machine := clusterPool{capacity: clusterCountLimiter{busy: true}}
	for first, ok := h.nextRound(); ok; first, ok = h.nextRound() {
		rounds, limits := []round{first}, []time.Duration{h.timeLimit(first)}
		h.running = rounds
		if second, ok := h.nextRound(); ok && machine.isLightReplay(first) && machine.isLightReplay(second) {
			rounds, limits = append(rounds, second), append(limits, h.timeLimit(second))
		}

		h.running = nil
		h.elapsed += min(h.runTime, max(limits[0], limits[len(limits)-1]))
		for i, r := range rounds {
			if h.runTime <= limits[i] {
				h.runRound(r)
			}
		}
	}
	h.applyEntry(logEntry{Entry: hunt.Entry{End: true}})

	verdict := harness.Valid
	for _, g := range h.comparison.groups() {
		switch g.Comparison.Answer {
		case hunt.Regression:
			return harness.Invalid
		case hunt.Suspected:
			verdict = harness.Unknown
		}
	}
	return verdict
}

func TestSimulatedHuntsPassOnlyHarmlessCommits(t *testing.T) {
	for _, c := range []struct {
		budget, runTime time.Duration
		old, new        float64 // the rates of ten old bugs, where 0 is random, and of a new bug
	}{
		{10 * time.Minute, 40 * time.Second, 0, 0},
		{10 * time.Minute, 40 * time.Second, 0.5, 0},
		{10 * time.Minute, 40 * time.Second, 0, 0.9},
		{10 * time.Minute, 100 * time.Second, 0, 0},
		{10 * time.Minute, 100 * time.Second, 0.5, 0},
		{10 * time.Minute, 100 * time.Second, 0, 0.9},
		{time.Hour, 100 * time.Second, 0, 0},
		{time.Hour, 100 * time.Second, 0.1, 0},
		{time.Hour, 100 * time.Second, 0.3, 0},
		{time.Hour, 100 * time.Second, 0.5, 0},
		{time.Hour, 100 * time.Second, 0.9, 0},
		{time.Hour, 100 * time.Second, 0, 0.7},
	} {
		t.Run(fmt.Sprintf("budget=%v,run=%v,old=%v,new=%v", c.budget, c.runTime, c.old, c.new), func(t *testing.T) {
			if testing.Short() && c.budget == time.Hour {
				t.Skip("it takes some seconds")
			}

			hunts := 1000
			if c.budget == time.Hour {
				hunts = 200
			}

			random, verdicts := rand.New(rand.NewPCG(1, 2)), map[harness.Verdict]int{}
			var lengths []time.Duration
			incomplete := 0
			for range hunts {
				bugs := []simulatedBug{{observedAnomaly{Symptom: "new", Workload: "w0"}, c.new, 0}}
				for i := range 10 {
					rate := cmp.Or(c.old, random.Float64())
					old := observedAnomaly{Symptom: fmt.Sprint(i), Workload: fmt.Sprint("w", i%5)}
					bugs = append(bugs, simulatedBug{old, rate, rate})
				}

				p := newTestPlanner(testOffer(true), engine.Test{}, 0, persistentState{})
				h := simulatedHunt{p, random, shuffledCopy(random, bugs), c.runTime}
				h.comparison, h.hasSeed, h.offer.Repairs = new(baselineComparison), true, true
				h.part.Plan.Budget, h.overtime = c.budget, 15*time.Minute
				verdict := h.run()
				if verdict == harness.Valid && h.awaitsRoundWithEveryKind() {
					incomplete++
				}
				verdicts[verdict]++
				lengths = append(lengths, h.elapsed)
			}
			t.Logf("verdicts: %v; median length: %v", verdicts, median(lengths))

			if 20*incomplete >= hunts {
				t.Errorf("%d of %d hunts passed before they had tried each kind of fault, want fewer than 1 in 20",
					incomplete, hunts)
			}

			wrong := verdicts[harness.Valid]
			if c.new == 0 {
				wrong = hunts - wrong
			}
			if 20*wrong >= hunts {
				t.Errorf("%d of %d hunts have the wrong verdict, want fewer than 1 in 20", wrong, hunts)
			}
		})
	}
}
