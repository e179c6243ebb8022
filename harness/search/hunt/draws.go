package hunt

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/search/hunt/result"
)

// A round whose faults take turns is filled to faultTurnsTargetTime, or for a slow store to about
// faultTurnsMin faults. Shorter rounds would spend most of their time on the final reads.
const faultTurnsTargetTime, faultTurnsMin = 40 * time.Second, 5

// settingsCycle is the time in which each value of a setting has its turn, in a hunt of ten minutes.
const settingsCycle = 9 * time.Minute

// drawCountKey is the name under which the planner counts its draws.
const drawCountKey = "draws"

// nextDraw is the source of new rounds: first the opening, and then what was tried least. It
// prefers a pattern that fits into the time that is left.
func (p *planner) nextDraw() (round, bool) {
	if !p.mayStartSeed(p.replayAndShrinkReserve()) {
		return round{}, false
	}

	s, offered, left := p.strategy(), p.faultsForNextDraw(), p.loadTimeLeft(p.replayAndShrinkReserve())
	order := filter(s.opening, func(pt *faultPattern) bool { return p.timesChosen(pt.name) == 0 })
	order = append(order, rankByLeastTried(p, patterns, func(pt *faultPattern) (float64, []string) {
		return p.patternWeight(pt), []string{pt.name}
	})...)
	if order = p.supportedPatterns(order, offered); len(order) == 0 {
		return round{}, false
	}

	i := slices.IndexFunc(order, func(pt *faultPattern) bool { return pt.budgetNeeded <= left })
	return p.drawRound(forSearch, p.selectFaults(order[max(i, 0)], offered, left), offered), true
}

// supportedPatterns returns the patterns that the store supports with some of the given faults.
func (p *planner) supportedPatterns(all []*faultPattern, faults []namedFault) []*faultPattern {
	return filter(all, func(pt *faultPattern) bool {
		return (p.offer.StartsNodes || !pt.needsOwnNodes) &&
			slices.ContainsFunc(faults, func(f namedFault) bool { return p.patternAccepts(pt, f) })
	})
}

func (p *planner) patternAccepts(pt *faultPattern, f namedFault) bool {
	if p.offer.StartsNodes && f.enumeratesPoints() { // a few such faults would only find the points
		return pt == crashPointsPattern
	}
	return pt.accepts(f) && !(p.offer.StartsNodes && slices.Contains(pt.kindsLeftToRapidRestarts, f.kind))
}

// selectFaults fills a pattern with the faults that it has had least.
func (p *planner) selectFaults(pt *faultPattern, faults []namedFault, left time.Duration) faultSelection {
	length := max(faultTurnsTargetTime, faultTurnsMin*(p.offer.Notice+4*time.Second))
	length = min(length, cmp.Or(p.userChoices.Time, max(left, shortestLoad)))
	fits := func(s faultSelection) bool {
		if len(s.faults) == 1 || s.overlap == "" {
			return true
		}
		t := p.userChoices
		t.Nemesis, t.Overlap = s.nemesisFlag(), p.overlapMode(pt)
		return p.offer.CanAlternateFaults &&
			(s.brief && p.userChoices.Time == 0 || p.loadTimeForAllFaultKinds(t) <= length)
	}

	s := faultSelection{faultPattern: pt}
	for _, f := range rankByLeastTried(p, faults, func(f namedFault) (float64, []string) {
		return f.weight(), []string{combinationName(f, s.name), result.FaultRowName(f.String())}
	}) {
		if p.patternAccepts(pt, f) && s.canAdd(f) && fits(s.withFault(f)) {
			s = s.withFault(f)
		}
	}
	return s
}

// drawRound completes an outline to a round, and counts its choices.
func (p *planner) drawRound(why roundPurpose, s faultSelection, offered []namedFault) round {
	s = p.addCompanionFaults(s, offered)
	p.chosen[drawCountKey]++
	p.chosen[s.name]++
	for _, f := range s.faults {
		p.chosen[combinationName(f, s.name)]++
		if !s.brief {
			p.chosen[result.FaultRowName(f.String())]++
		}
	}

	workloads := p.withoutCrashingWorkloads(p.chooseWorkloads(s.faultPattern))
	r := p.newRound(why)
	r.Form = chooseLeastTried(p, p.dataForms(s, workloads), func(form string) (float64, []string) {
		weight := cmp.Or(patternWeightOverrides[s.faultPattern][form], formWeights[form])
		return weight, []string{s.name + " with " + form, form}
	})

	if s.countsInstants && p.offer.SmallestCluster > 0 { // there a fault hits every key, and restarts cost less
		r.useSmallestCluster(p.offer)
	}

	p.fillRound(&r, s, workloads)
	return r
}

// addCompanionFaults adds the faults that a pattern needs beside its own, and orders all of them.
func (p *planner) addCompanionFaults(s faultSelection, offered []namedFault) faultSelection {
	for _, f := range s.companions {
		if slices.Contains(offered, f) && p.overlapMode(s.faultPattern) == s.overlap {
			s = s.withFault(f)
		}
	}
	// Slow restarts may use up the time of brief faults, so they follow those. Checks of availability
	// and expiry exempt the rest of a run after some lasting faults.
	s.faults = shuffledCopy(p.rand, s.faults)
	sortRank := func(f namedFault) int {
		if s.brief && f.hasEffect(harness.KillsNodes) {
			return 0
		}
		return slices.IndexFunc([]harness.Effect{harness.ChangesMembers, lastingEffects}, f.hasEffect)
	}
	slices.SortStableFunc(s.faults, func(a, b namedFault) int { return sortRank(a) - sortRank(b) })
	return s
}

// chooseWorkloads mostly returns all workloads that can be mixed. A workload that runs alone has
// the whole load.
func (p *planner) chooseWorkloads(pt *faultPattern) []string {
	mixed, names := joinWorkloads(p.mixableWorkloads()), slices.Clone(p.offer.Workloads)
	if len(p.mixableWorkloads()) > 1 {
		names = append(names, mixed)
	}

	name := chooseLeastTried(p, names, func(name string) (float64, []string) {
		rows := []string{pt.name + " in " + name, result.WorkloadRowName(name)}
		switch {
		case patternWeightOverrides[pt][name] > 0, name == mixed:
			return cmp.Or(patternWeightOverrides[pt][name], mixedWeight), rows[:1]
		case !p.offer.Traits[name].Mixable:
			return unmixableWeight, rows
		}
		return 1, rows
	})
	if name == mixed {
		return p.mixableWorkloads()
	}
	return []string{name}
}

// mixableWorkloads returns the workloads that can run at once.
func (p *planner) mixableWorkloads() []string {
	return filter(p.offer.Workloads, func(name string) bool { return p.offer.Traits[name].Mixable })
}

// newRound returns a round for the next seed. It has the user's choices, and the size and the
// settings whose turn it is.
func (p *planner) newRound(why roundPurpose) round { return p.newRoundInLaterTurn(why, 0) }

// newRoundInLaterTurn is newRound with the size and the settings that are so many turns ahead.
func (p *planner) newRoundInLaterTurn(why roundPurpose, turns int) round {
	r := round{Test: p.userChoices, Purpose: why, Choices: p.chosen}
	r.Seed = p.seed
	if len(p.offer.Sizes) > 0 && r.Nodes == 0 {
		r.Nodes = chooseByTurn(p, "nodes", p.offer.Sizes, turns)
	}

	for _, name := range slices.Sorted(maps.Keys(p.offer.Values)) {
		r.Settings = append(r.Settings, name+"="+chooseByTurn(p, name, p.offer.Values[name], turns))
	}
	return r
}

// chooseByTurn returns the value of a setting whose turn it is, and counts it. A turn lasts minutes,
// so that rounds can share a cluster. The first cycle begins with the value that earlier hunts have
// had least. Later cycles have a random order, which combines the values of different settings.
func chooseByTurn[T any](p *planner, setting string, values []T, turnsAhead int) T {
	name := func(value T) string { return fmt.Sprint(setting, "=", value) }
	values = slices.SortedStableFunc(slices.Values(values), func(a, b T) int {
		return p.earlier.Planned[name(a)] - p.earlier.Planned[name(b)]
	})
	if cycle := uint64(p.elapsed / settingsCycle); cycle > 0 {
		values = shuffledCopy(rand.New(rand.NewPCG(cycle, uint64(crc32.ChecksumIEEE([]byte(setting))))), values)
	}

	turn := turnsAhead + p.part.Number + int(p.elapsed/(settingsCycle/time.Duration(len(values))))
	value := values[turn%len(values)]
	p.chosen[name(value)]++
	return value
}

// choicesMade returns the choices of a round, without the faults whose turn did not come because
// the store took long to recover from the others.
func choicesMade(r round, res harness.Result) map[string]int {
	choices := map[string]int{}
	maps.Copy(choices, r.Choices)
	for _, f := range parseFaultList(r.Nemesis) {
		begun := func(b harness.FaultRecord) bool {
			return f.kind == b.Fault.Kind || f.kind == b.Fault.Name // the name of a script
		}
		if len(res.Faults) > 0 && !slices.ContainsFunc(res.Faults, begun) {
			delete(choices, combinationName(f, r.Pattern))
			delete(choices, result.FaultRowName(f.String()))
		}
	}
	return choices
}
