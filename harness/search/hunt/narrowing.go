package hunt

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/verdict/failure"
	"cartwheel/nemesis"
)

// narrowLoadMargin is the load before the first fault of a narrow test, and after the last.
const narrowLoadMargin = 3 * time.Second

// replayTests returns the distinct tests of a suspect, the cheapest first: its workload with one fault
// on all nodes, with the faults around the violation, or with all faults of its kind, and the whole run.
func (p *planner) replayTests(s suspect) (tests []*replayTest) {
	wholeRun := round{Test: s.Run.Test, Faults: append([]harness.Fault{}, s.Run.Faults...)}
	if s.Hunts > 0 {
		wholeRun, _ = p.roundFromOldRun(s.Run) // [baselineComparison.loadEarlierHunts] has checked it
	}
	wholeRun.Purpose, wholeRun.Nemesis = forComparison, nemesisFlagFor(wholeRun.Faults)

	rounds := []round{wholeRun}
	switch {
	case wholeRun.isEpisode(): // it is short, and needs all its steps
		return []*replayTest{{round: wholeRun, id: wholeRun.testID(), symptoms: map[string]int{}}}
	case s.Sighting.anomalyKind() == failure.RefusedKeys: // keys are probed before the load
		rounds = []round{wholeRun.trimmedToFaults([]harness.Fault{}, narrowLoadMargin)}
	case !s.needsSpontaneousCrash(): // or else another workload may have caused the crash
		rounds = append(p.narrowRounds(s, wholeRun), wholeRun)
	}

	// Under a heavy load the faster build does more operations, and replays cannot run side by side.
	if gentle := rounds[0]; gentle.Rate > heavyRate && p.userChoices.Rate == 0 {
		gentle.Rate = usualRate
		rounds = slices.Insert(rounds, 0, gentle)
	}

	if shortcut, ok := p.shortcutRound(s, rounds[0]); ok {
		rounds = slices.Insert(rounds, 0, shortcut)
	}

	for _, r := range rounds {
		r.IsNarrow = r.testID() != wholeRun.testID()
		tests = append(tests, &replayTest{round: r, id: r.testID(), symptoms: map[string]int{}})
	}
	return slices.CompactFunc(tests, func(a, b *replayTest) bool { return a.id == b.id })
}

func (p *planner) narrowRounds(s suspect, r round) []round {
	if slices.Contains(r.workloads(), s.Sighting.Workload) {
		r.Workload = s.Sighting.Workload
	}

	isAimed := func(f harness.Fault) bool { return f.On != nil || f.Upgrade }
	namesNoCause := len(s.neededKinds) == 0 && len(s.Sighting.Possible) > 0 // as for a crash
	if namesNoCause || len(s.neededKinds) > 0 && slices.ContainsFunc(r.Faults, isAimed) {
		return []round{r}
	}

	faults := s.Run.WithOnlyKinds(s.neededKinds).Faults
	if s.Sighting.isDegradation() && len(faults) > 0 { // it may show only between the faults
		r.Faults, r.Nemesis = faults, nemesisFlagFor(faults)
		return []round{r}
	}

	var rounds []round
	if around := faultsAround(s.ClosestFault, faults); len(around) > 0 {
		rounds = append(rounds, r.trimmedToFaults(around, p.loadTimeForExpiry(r)))
	}
	if len(faults) < len(r.Faults) {
		r = r.trimmedToFaults(faults, max(shortestLoad, p.loadTimeForExpiry(r)))
	}
	if len(rounds) > 0 && 3*rounds[0].Time > 2*r.Time { // it would save too little
		rounds = nil
	}
	return append(rounds, r)
}

// faultsAround returns the fault with an ID, and those that overlap it or form a sequence with it.
func faultsAround(id string, faults []harness.Fault) []harness.Fault {
	i := slices.IndexFunc(faults, func(f harness.Fault) bool { return f.ID == id })
	if i < 0 {
		return nil
	}

	closest := faults[i]
	return filter(faults, func(f harness.Fault) bool {
		return f.Start <= closest.Stop && closest.Start <= f.Stop ||
			f.Name == closest.Name && nemesis.IsSequence(f.Kind, f.Name)
	})
}

// trimmedToFaults returns the round with only some of its faults, and without the time that the
// other faults took. It does not shorten the load below loadMin.
func (r round) trimmedToFaults(faults []harness.Fault, loadMin time.Duration) round {
	r.Faults, r.Nemesis = append([]harness.Fault{}, faults...), nemesisFlagFor(faults)

	var end, skipped time.Duration
	for i := range r.Faults {
		f := &r.Faults[i]
		skipped += max(0, f.Start-skipped-end-narrowLoadMargin)
		f.Start, f.Stop = f.Start-skipped, f.Stop-skipped
		end = max(end, f.Stop)
	}

	r.Time = min(r.Time, max(end+narrowLoadMargin, loadMin))
	return r
}
