// These thousands of hunts run in one goroutine, so the race detector would only slow them down.

//go:build !race

package hunt

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/search/repro"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/testmark"
)

// A simulatedHunt applies the rules for the budget, the replays and the decision to a simulated
// store. The state of earlier hunts is empty.
type simulatedHunt struct {
	*planner
	store  simulatedStore
	random *rand.Rand

	names        []string       // of the failures so far
	clusters     map[string]int // by shape: how many clusters have been started
	idleClusters map[bool]string
	// When a run first showed the new bug, and when the first regression was proven.
	foundAt, provedAt time.Duration
}

func newSimulatedHunt(store simulatedStore, budget time.Duration, random *rand.Rand) *simulatedHunt {
	offer := launch.Offer{StartsNodes: true, Repairs: true, Nodes: len(simulatedNodes), Workloads: simulatedWorkloads}
	for _, kind := range simulatedKinds {
		offer.Faults = append(offer.Faults, launch.FaultChoice{Kind: kind, Names: []string{"one", "all"}})
	}

	h := &simulatedHunt{
		planner: newTestPlanner(offer, engine.Test{}, 0, persistentState{}), store: store, random: random,
		clusters: map[string]int{}, idleClusters: map[bool]string{},
	}
	h.comparison, h.hasSeed = new(baselineComparison), true
	h.part.Plan.Budget, h.overtime = budget, 15*time.Minute
	return h
}

func (h *simulatedHunt) nextRound() (round, bool) {
	if r, ok := h.planner.nextLikelyReplay(); ok {
		return r, true
	}
	if h.mayStartSeed(h.replayAndShrinkReserve()) {
		return h.nextSearch(), true
	}
	return h.planner.nextReplay()
}

// nextSearch returns a run of all workloads. The first two have two kinds of fault, and the third has
// all kinds. The first has sequences of faults.
func (h *simulatedHunt) nextSearch() round {
	r := round{Purpose: forSearch}
	r.Seed, r.Workload, r.Time = uint64(len(h.log)), joinWorkloads(simulatedWorkloads), h.store.runTime/2
	if h.store.runTime > 0 {
		return r
	}

	kinds := shuffledCopy(h.random, simulatedKinds)
	switch drawn := h.drawnRoundCount(); {
	case drawn == 0:
		kinds = []string{"kill", "partition"}
	case drawn == 1:
		kinds = without(kinds, []string{"power"})[:2]
	case drawn > 2:
		kinds = kinds[:3]
	}

	r.Faults = drawFaults(h.random, kinds, h.drawnRoundCount() == 0)
	r.Nemesis, r.Time = nemesisFlagFor(r.Faults), r.Faults[len(r.Faults)-1].Stop+3*time.Second
	return r
}

// clusterFor returns the name of a round's cluster. Each build keeps the cluster of its last round.
func (h *simulatedHunt) clusterFor(r round) (name string, isNew bool) {
	shape := fmt.Sprint(r.clusterShape())
	if isNew = r.NeedsNewCluster || r.countsAsSeedRun() || h.idleClusters[r.OnBaseline] != shape; isNew {
		h.clusters[shape]++
	}

	h.idleClusters[r.OnBaseline] = shape
	return fmt.Sprint(shape, h.clusters[shape]), isNew
}

func (h *simulatedHunt) runRound(r round) (e logEntry) {
	cluster, isNew := h.clusterFor(r)
	e = logEntry{Round: r, Observed: &runObservation{
		Workloads: r.workloads(), Checks: []string{anyCheck}, Kinds: failure.FaultKinds(r.Faults),
	}}
	if r.Purpose == forComparison {
		e.Observed.Test, e.Observed.IsShortcut = r.testID(), r.IsShortcut
	}
	if h.store.runTime == 0 {
		e.Observed.Cluster = cluster
	}

	var anomalies []suspect
	for _, bug := range h.store.bugs {
		if h.random.Float64() < bug.chanceIn(r) {
			anomalies = append(anomalies, h.drawAnomalies(r, bug)...)
		}
	}
	h.addAnomalies(&e, anomalies)

	e.Took = h.store.timeOf(r, isNew, len(anomalies) > 0)
	return e
}

// drawAnomalies returns the anomalies that a bug causes in a round. A few violations may be blamed on
// the wrong fault.
func (h *simulatedHunt) drawAnomalies(r round, bug simulatedBug) (all []suspect) {
	for _, workload := range intersection(r.workloads(), bug.workloads) {
		if len(r.workloads()) > 1 && bug.size > 0 && h.random.IntN(5) == 0 { // it has only a part of the load
			continue
		}

		s := suspect{Run: repro.Run{Test: r.Test, Faults: r.Faults}}
		s.Sighting = observedAnomaly{
			Workload: workload, Possible: failure.FaultKinds(r.Faults), Size: bug.drawSize(h.random),
		}

		if bug.kind != "" {
			candidates := bug.triggers(r)
			if s.Sighting.Size < farMoreViolationsFactor && h.random.IntN(5) == 0 {
				candidates = r.Faults
			}
			closest := candidates[h.random.IntN(len(candidates))]
			s.Sighting.Causes = []string{closest.Kind}
			s.setClosestFault(harness.Result{
				Plan: harness.Plan{Nodes: simulatedNodes}, Faults: []harness.FaultRecord{{Fault: closest}},
			}, closest.ID)
		}

		for _, s.Sighting.Symptom = range bug.symptoms {
			all = append(all, s)
		}
		if bug.isNew {
			setDefault(&h.foundAt, max(h.elapsed, 1))
		}
	}
	return all
}

// addAnomalies adds the anomalies of a run to its entry. If two bugs cause the same anomaly in one
// workload, a checker counts their violations together, and takes its example from the larger.
func (h *simulatedHunt) addAnomalies(e *logEntry, anomalies []suspect) {
	slices.SortStableFunc(anomalies, func(a, b suspect) int { return b.Sighting.Size - a.Sighting.Size })

	var merged []suspect
	for _, s := range anomalies {
		if i := slices.IndexFunc(merged, func(m suspect) bool { return m.Sighting.resembles(s.Sighting) }); i >= 0 {
			merged[i].Sighting.Size += s.Sighting.Size
		} else {
			merged = append(merged, s)
		}
	}

	for _, s := range merged {
		e.Observed.addSighting(s.Sighting)
		if !e.Round.OnBaseline {
			s.Group.Name, s.Group.Size = h.nameOf(s.Sighting), s.Sighting.Size
			e.Suspects = append(e.Suspects, s)
		}
	}
}

// nameOf returns the name of an earlier failure that matches an anomaly, or else a new name. That is
// what [failure.Triage] does.
func (h *simulatedHunt) nameOf(seen observedAnomaly) string {
	own := failure.Signature{Symptom: seen.Symptom, Kinds: seen.Causes, Workload: seen.Workload}
	if slices.Contains(h.names, own.String()) {
		return own.String()
	}

	for _, kind := range seen.Possible {
		other := failure.Signature{Symptom: seen.Symptom, Kinds: []string{kind}, Workload: seen.Workload}
		if slices.Contains(h.names, other.String()) {
			return other.String()
		}
	}

	h.names = append(h.names, own.String())
	return own.String()
}

// runTogether runs one round, or two at once.
func (h *simulatedHunt) runTogether(rounds []round, limits []time.Duration) {
	var entries []logEntry
	var longest time.Duration
	for _, r := range rounds {
		e := h.runRound(r)
		entries, longest = append(entries, e), max(longest, e.Took)
	}

	h.elapsed += min(longest, slices.Max(limits))
	for i, e := range entries {
		if e.Took > limits[i] && (h.store.runTime > 0 || e.Round.Time > limits[i]) {
			continue
		}
		if e.Round.countsAsSeedRun() {
			h.countSearch(&e)
		}
		h.applyEntry(e)
	}

	if h.provedAt == 0 && len(h.comparison.regressions()) > 0 {
		h.provedAt = h.elapsed
	}
}

func (h *simulatedHunt) countSearch(e *logEntry) {
	e.Summary = &result.RunSummary{
		Record: result.Record{Spent: map[string]time.Duration{result.LoadActivity: e.Round.Time}},
	}
	h.part.Tally.Seeds++
	h.part.Tally.Faults++
	for _, kind := range e.Observed.Kinds {
		h.part.Tally.Tried[result.FaultRowName(kind)] = result.Row{Runs: 1}
	}
}

func (h *simulatedHunt) run() harness.Verdict {
	for first, ok := h.nextRound(); ok; first, ok = h.nextRound() {
		rounds, limits := []round{first}, []time.Duration{h.timeLimit(first)}
		h.running = rounds
		if !h.store.isSlow() && first.Purpose == forComparison && len(first.workloads()) == 1 {
			if second, ok := h.nextRound(); ok && second.mayRunBeside(first) && len(second.workloads()) == 1 {
				rounds, limits = append(rounds, second), append(limits, h.timeLimit(second))
			}
		}

		h.running = nil
		h.runTogether(rounds, limits)
	}
	h.applyEntry(logEntry{End: true})

	verdict := harness.Valid
	for _, g := range h.comparison.groups() {
		switch g.Comparison.Answer {
		case result.Regression:
			return harness.Invalid
		case result.Suspected:
			verdict = harness.Unknown
		}
	}
	return verdict
}

// simulateHunts hunts many stores. It fails the test if too many hunts have the wrong verdict, or
// pass before they have tried each kind of fault. It leaves out the hunts in which no run has triggered
// the new bug, because they say nothing about the comparison.
func simulateHunts(
	t *testing.T, hunts int, budget time.Duration, wrongPercentMax int, drawStore func(*rand.Rand) simulatedStore,
) {
	t.Helper()
	verdicts := map[harness.Verdict]int{}
	var proofs []time.Duration
	var total time.Duration
	wrong, incomplete := 0, 0

	for seed, counted := uint64(0), 0; counted < hunts; seed++ {
		random := rand.New(rand.NewPCG(seed, 2))
		h := newSimulatedHunt(drawStore(random), budget, random)
		verdict := h.run()

		hasNewBug := slices.ContainsFunc(h.store.bugs, func(b simulatedBug) bool { return b.isNew && b.rate > 0 })
		if hasNewBug && h.foundAt == 0 {
			continue
		}

		counted++
		verdicts[verdict]++
		total += h.elapsed
		if hasNewBug == (verdict == harness.Valid) {
			wrong++
		}
		if verdict == harness.Valid && h.awaitsUntriedKind() {
			incomplete++
		}
		if hasNewBug && verdict == harness.Invalid {
			proofs = append(proofs, h.provedAt-h.foundAt)
		}
	}

	t.Logf("valid: %d, unknown: %d, invalid: %d; mean length: %v; median time to a proof: %v; incomplete: %d",
		verdicts[harness.Valid], verdicts[harness.Unknown], verdicts[harness.Invalid],
		(total / time.Duration(hunts)).Round(time.Second), median(proofs).Round(time.Second), incomplete)

	if 20*incomplete >= hunts {
		t.Errorf("%d of %d hunts passed before they had tried each kind of fault, want fewer than 1 in 20",
			incomplete, hunts)
	}
	if 100*wrong >= wrongPercentMax*hunts {
		t.Errorf("%d of %d hunts have the wrong verdict, want fewer than %d%%", wrong, hunts, wrongPercentMax)
	}
}

func TestSimulatedHuntsOfDistinctBugs(t *testing.T) {
	for _, c := range []struct {
		budget, runTime time.Duration
		old, new        float64 // the rates of the bugs, see [distinctBugs]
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
			if c.runTime > time.Minute {
				testmark.Slow(t)
			}

			hunts := 1000
			if c.budget == time.Hour {
				hunts = 200
			}

			simulateHunts(t, hunts, c.budget, 5, func(r *rand.Rand) simulatedStore {
				return simulatedStore{bugs: distinctBugs(r, c.old, c.new), runTime: c.runTime}
			})
		})
	}
}

func TestSimulatedHuntsOfBugsThatShareAnomalies(t *testing.T) {
	for _, startCPU := range []time.Duration{500 * time.Millisecond, 5 * time.Second} {
		for _, c := range []struct {
			commit          newBugKind
			wrongPercentMax int
		}{
			{noNewBug, 5},
			{ownAnomaly, 5},
			{farLarger, 8},
			// The old bug's name often fits the new one, too.
			{otherFault, 20},
			{otherWorkload, 25},
		} {
			t.Run(fmt.Sprintf("start=%v,%s", startCPU, c.commit), func(t *testing.T) {
				hunts := 1000
				if testing.Short() {
					hunts = 200
				}

				simulateHunts(t, hunts, 10*time.Minute, c.wrongPercentMax, func(r *rand.Rand) simulatedStore {
					return simulatedStore{bugs: overlappingBugs(r, c.commit), startCPU: startCPU}
				})
			})
		}
	}
}
