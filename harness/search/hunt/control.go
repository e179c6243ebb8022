package hunt

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness/engine"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
)

// faultFreeTime is the longest load of a control run without faults.
const faultFreeTime = 6 * time.Second

// nextControlRun is the source of the runs without faults that precede the seeds. A failure that
// needs no fault would otherwise be blamed on one, or pass for a known failure. Final reads come
// after all faults, so their evidence cannot show this.
func (p *planner) nextControlRun() (round, bool) {
	coming, ok := p.nextSeed()
	isFaultFree := coming.Nemesis == engine.NoNemesis && coming.UpgradeFrom == ""
	if !ok || p.timeLeft() <= 0 || isFaultFree && !coming.isControl() {
		return round{}, false
	}

	r := p.faultFreeRound(forControl, min(cmp.Or(p.userChoices.Time, faultFreeTime), faultFreeTime))
	r.Nodes, r.Settings = coming.Nodes, coming.Settings
	if r.isOnSmallestCluster(p.offer) {
		r.useSmallestCluster(p.offer)
	}

	due := coming.workloads()
	if !p.offer.StartsNodes { // there will be no other nodes that have never had a fault
		due = p.offer.Workloads
	} else if slices.Contains(p.offer.Workloads, coming.Workload) { // perhaps the user's own mix
		due = []string{coming.Workload}
	}

	if due = p.workloadsWithoutControl(due); len(due) == 0 {
		return round{}, false
	}

	if r.Workload = due[0]; slices.Contains(p.mixableWorkloads(), due[0]) {
		r.Workload = joinWorkloads(p.mixableWorkloads())
	}
	return r, true
}

// workloadsWithoutControl returns those of some workloads that have had no control run.
func (p *planner) workloadsWithoutControl(workloads []string) []string {
	for _, done := range p.roundsFor(forControl) {
		workloads = without(workloads, append(done.workloads(), done.Workload))
	}
	return workloads
}

// faultFreeRound returns a round that has the user's choices, except for those about faults.
func (p *planner) faultFreeRound(why roundPurpose, load time.Duration) round {
	r := round{Test: p.userChoices, Purpose: why}
	r.Seed, r.Time, r.Workload = p.seed, load, p.offer.Workloads[0]
	r.Nemesis, r.UpgradeFrom, r.Episode = engine.NoNemesis, "", ""
	r.Overlap, r.FaultTime, r.GapTime = "", 0, 0
	r.EndsAtHang = why == forControl && p.comparison != nil && p.comparison.baselineHasSymptom(isHang)
	return r
}

// faultsForNextDraw returns the faults for the next draw. Every second draw leaves out the faults
// of one symptom's failures, because another bug with that symptom shows as new only without them.
// Symptoms take turns, or the faults of one would never be searched for another.
func (p *planner) faultsForNextDraw() []namedFault {
	symptoms, drawn := p.neededKindsBySymptom(), uint64(p.drawnRoundCount())
	if p.firstDraw || drawn%avoidFailureFaultsEvery == 0 || len(symptoms) == 0 {
		return expandFaultChoices(p.offer.Faults)
	}
	turn := p.part.Plan.First + p.earlier.Rounds + drawn/avoidFailureFaultsEvery
	var kinds []string
	for _, needs := range symptoms[turn%uint64(len(symptoms))] {
		kinds = append(kinds, needs[p.rand.IntN(len(needs))])
	}
	if _, left := splitFaultChoices(p.offer.Faults, kinds...); len(left) > 0 {
		return expandFaultChoices(left)
	}
	return expandFaultChoices(p.offer.Faults) // the run without faults is the only control
}

// neededKindsBySymptom returns, for each symptom, the kinds of fault that each of its failures
// needs. Symptoms with the same needs count as one.
func (p *planner) neededKindsBySymptom() (all [][][]string) {
	lacks := func(kind string) bool {
		given, _ := splitFaultChoices(p.offer.Faults, kind)
		return len(given) == 0
	}

	bySymptom := map[string][][]string{}
	for _, name := range failure.Union(p.failureNames()) {
		s := failure.Parse(name)
		if p.userChoices.UpgradeFrom != "" { // every round has the upgrade
			s.Kinds = without(s.Kinds, []string{"upgrade"})
		}
		if len(s.Kinds) > 0 && !slices.ContainsFunc(s.Kinds, lacks) {
			bySymptom[s.Symptom] = append(bySymptom[s.Symptom], s.Kinds)
		}
	}

	distinct := map[string][][]string{}
	for _, needs := range bySymptom {
		distinct[strings.Join(slices.Concat(needs...), ",")] = needs
	}

	for _, key := range slices.Sorted(maps.Keys(distinct)) {
		all = append(all, distinct[key])
	}
	return all
}

// failingKinds returns the kinds of fault that known and new failures need.
func (p *planner) failingKinds() (kinds []string) {
	for _, needs := range p.neededKindsBySymptom() {
		kinds = append(kinds, slices.Concat(needs...)...)
	}
	return kinds
}

// Prefixes of the counts that [planner.withoutCrashingWorkloads] compares.
const runCountPrefix, nodeFailureCountPrefix = "runs of ", "node failures in "

// countNodeFailures counts a run for each of its workloads. If nodes crashed or hung, that counts
// against the workload whose requests failed first, or against all.
func countNodeFailures(counts map[string]int, a *attempt) {
	suspect := a.observer.crashingWorkload()
	for _, name := range a.round.workloads() {
		counts[runCountPrefix+result.WorkloadRowName(name)]++
		if nodesFailed(a.Result) && (suspect == "" || name == suspect) {
			counts[nodeFailureCountPrefix+result.WorkloadRowName(name)]++
		}
	}
}

// hasSeenCrashOrHang reports whether a crash or a hang is known, new, or in the baseline.
func (p *planner) hasSeenCrashOrHang() bool {
	return slices.ContainsFunc(p.failureNames(), failure.KeepsNodesFromServing) ||
		p.comparison != nil && p.comparison.baselineHasSymptom(failure.KeepsNodesFromServing)
}

// withoutCrashingWorkloads returns the workloads for the next draw. A crash or a hang names no
// workload, and spoils the checks of all. So most draws leave out the workloads in whose runs nodes
// have failed most often, or half of them if there are several, which soon narrows them down to the
// cause.
func (p *planner) withoutCrashingWorkloads(workloads []string) []string {
	rate := func(name string) float64 {
		count := func(prefix string) float64 {
			row := prefix + result.WorkloadRowName(name)
			return float64(p.earlier.Planned[row] + p.tried[row])
		}
		return count(nodeFailureCountPrefix) / max(count(runCountPrefix), 1)
	}

	worst := 0.0
	for _, name := range workloads {
		worst = max(worst, rate(name))
	}

	// The turns go on from hunt to hunt, because a short hunt has only a few draws.
	draws := p.earlier.Planned[drawCountKey] + p.timesChosenInThisHunt(drawCountKey)
	theirTurn := (draws+1)%keepCrashingWorkloadsEvery == 0
	if p.comparison != nil && p.firstDraw { // an old crash must not delay a regression
		theirTurn = false
	}
	if worst == 0 || len(workloads) == 1 || theirTurn || !p.hasSeenCrashOrHang() {
		return workloads
	}

	isWorst := func(name string) bool { return rate(name) == worst }
	suspects := filter(shuffledCopy(p.rand, workloads), isWorst)
	return without(workloads, suspects[:(len(suspects)+1)/2])
}
