package hunt

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
	"cartwheel/nemesis"
)

// Many bugs need only one unusual thing, and a few seconds of load. So a hunt begins with a sweep:
// one short round for each such thing that no episode has.

const (
	sweepLoadTime  = 2 * time.Second // of a round without faults
	sweepFaultTime = 3 * time.Second // beyond the store's notice
	sweepRate      = 80
	// otherKindsDueAfter is when the kinds get their turn that no episode has. They take longer
	// than the other steps, and fewer bugs need them than need the first episodes.
	otherKindsDueAfter = 2 * time.Minute
	// sweepTriesMax limits how often a step begins, because other rounds may cut it off.
	sweepTriesMax = 2
)

// A sweepStep is one round of the sweep.
type sweepStep struct {
	name string // becomes round.About
	plan func() round
	// isIndivisible is set if it may use the last of the budget, as an episode may. Otherwise episodes
	// could take that time from a node or from a value of a setting.
	isIndivisible bool
}

// nextSweepRound is the source of the sweep. It may use the time that other sources leave for
// shrinking.
func (p *planner) nextSweepRound() (round, bool) {
	for _, step := range p.sweepSteps() {
		if !p.hasBegunStep(step.name) && (p.mayStartSeed(0) || step.isIndivisible && p.hasTimeForEpisode()) {
			r := step.plan()
			r.About = step.name
			return r, true
		}
	}
	return round{}, false
}

func (p *planner) hasBegunStep(name string) bool {
	tries := filter(p.log, func(e *logEntry) bool { return e.Round.About == name })
	return len(tries) >= sweepTriesMax ||
		slices.ContainsFunc(tries, func(e *logEntry) bool { return !e.Summary.EndedEarly }) ||
		slices.ContainsFunc(p.running, func(r round) bool { return r.About == name })
}

// sweepSteps returns the steps that the store supports and the user allows. Those without faults
// come first, while the nodes have had none.
func (p *planner) sweepSteps() (steps []sweepStep) {
	for _, form := range p.sweptDataForms() {
		steps = append(steps, sweepStep{name: form, plan: func() round { return p.dataFormRound(form) }})
	}

	offered, covered := expandFaultChoices(p.offer.Faults), p.episodeKinds()
	if f, ok := firstOffered(offered, killOne, pauseOne, isolate); ok {
		covered = append(covered, f.kind)
		for turn := range p.settingTurns() {
			name := fmt.Sprint(oneNodeDown, " ", turn+1)
			steps = append(steps, sweepStep{name, func() round { return p.nodeDownRound(f, turn) }, true})
		}
	}
	for _, n := range p.nodesToKillInTurn() {
		steps = append(steps, sweepStep{killSituation(n), func() round { return p.killRound(n) }, true})
	}

	if f, ok := p.faultOnAllNodes(offered); ok && p.offer.StartsNodes {
		covered = append(covered, f.kind)
		steps = append(steps, sweepStep{name: restartOfAllPattern.name, plan: func() round {
			return p.drawRound(forSweep, faultSelection{restartOfAllPattern, []namedFault{f}}, nil)
		}})
	}

	if len(p.possibleEpisodes()) > 0 && p.elapsed < min(otherKindsDueAfter, cmp.Or(p.part.Plan.Budget/2, forever)) {
		return steps
	}

	others := filter(offered, func(f namedFault) bool {
		return f.kind != engine.NoNemesis && f.kind != engine.AllNemeses && !slices.Contains(covered, f.kind)
	})
	changes := filter(others, func(f namedFault) bool { return f.hasEffect(harness.ChangesMembers) })
	for _, s := range []faultSelection{{everyKindPattern, others}, {movingDataPattern, changes}} {
		if len(p.supportedPatterns([]*faultPattern{s.faultPattern}, s.faults)) > 0 {
			steps = append(steps, sweepStep{name: s.name, plan: func() round {
				return p.drawRound(forSweep, p.selectFaults(s.faultPattern, s.faults, p.loadTimeLeft(0)), offered)
			}})
		}
	}
	return steps
}

func firstOffered(offered []namedFault, wanted ...namedFault) (namedFault, bool) {
	wanted = filter(wanted, func(f namedFault) bool { return slices.Contains(offered, f) })
	return cmp.Or(wanted...), len(wanted) > 0
}

// sweptDataForms returns the forms of data that the user has left to the hunt.
func (p *planner) sweptDataForms() (forms []string) {
	if !p.offer.StartsNodes || p.runsOnlyEpisodes() {
		return nil
	}
	if !p.plainKeys && !p.userChoices.UnusualKeys && p.quickWorkload(unusualKeys) != "" {
		forms = append(forms, unusualKeys)
	}
	if p.userChoices.ValueSize == "" && p.quickWorkload(largeValues) != "" {
		forms = append(forms, largeValues)
	}
	return forms
}

// quickWorkload returns the workloads that take a form of data, and need no time for expiry. If
// there are several, a failure is not named after one.
func (p *planner) quickWorkload(form string) string {
	quick := filter(p.mixableWorkloads(), func(name string) bool { return p.offer.Traits[name].KeyIdleTime == 0 })
	if form == largeValues {
		quick = without(p.workloadsAccepting(harness.AdjustValueSize, quick), []string{"scan"})
	}
	return joinWorkloads(quick)
}

// dataFormRound returns a control run with unusual keys, or with the largest values.
func (p *planner) dataFormRound(form string) round {
	r := p.faultFreeRound(forControl, min(cmp.Or(p.userChoices.Time, sweepLoadTime), sweepLoadTime))
	usual := p.newRound(forControl)
	r.Nodes, r.Settings = usual.Nodes, usual.Settings
	r.Form, r.Workload = form, p.quickWorkload(form)

	if form == unusualKeys {
		r.UnusualKeys = true
		return r
	}

	r.ValueSize = formatByteSize(p.offer.ValueLimit)
	setDefault(&r.Rate, float64(min(lightRate, max(5, valueByteRateMax/p.offer.ValueLimit))))
	r.OpsUntil = r.opsMax()
	r.skipAvailabilityIfHeavy()
	return r
}

// sweptFormRows returns the row of a control run's form of data, if the run has checked something.
func sweptFormRows(a *attempt) []string {
	if a.round.Form == "" || a.Verdict == harness.Unknown && !a.Thin {
		return nil
	}
	return []string{result.SituationRowName(a.round.Form)}
}

const oneNodeDown = "one node down"

// settingTurns returns the number of rounds in which each size and each value of a setting can
// occur.
func (p *planner) settingTurns() int {
	turns := 1
	if p.userChoices.Nodes == 0 {
		turns = max(turns, len(p.offer.Sizes))
	}
	for _, values := range p.offer.Values {
		turns = max(turns, len(values))
	}
	return turns
}

// nodeDownRound returns a round in which one node is away for a little longer than its detection
// takes.
func (p *planner) nodeDownRound(f namedFault, turn int) round {
	r := p.newRoundInLaterTurn(forSweep, turn)
	r.Pattern, r.Form, r.Nemesis = oneNodeDown, plainData, f.String()
	r.Workload = cmp.Or(joinWorkloads(p.withoutCrashingWorkloads(p.mixableWorkloads())), p.offer.Workloads[0])
	r.Choices[drawCountKey]++

	if r.Time == 0 {
		setDefault(&r.FaultTime, p.offer.Notice+sweepFaultTime)
		setDefault(&r.GapTime, usualGap)
		r.Time = r.FaultTime + 2*r.GapTime
	}
	if p.offer.StartsNodes {
		setDefault(&r.Rate, sweepRate)
	}
	return r
}

// nodesToKillInTurn returns the nodes that still need a round of their own, because a run kills only
// one node of a store without a disk.
func (p *planner) nodesToKillInTurn() []harness.NodeID {
	if !p.offer.Diskless || p.runsOnlyEpisodes() || !slices.Contains(expandFaultChoices(p.offer.Faults), killOne) {
		return nil
	}
	return filter(p.offer.DataNodes, func(n harness.NodeID) bool {
		row := result.SituationRowName(killSituation(n))
		return !slices.ContainsFunc(p.log, func(e *logEntry) bool {
			return e.Summary != nil && slices.Contains(e.Summary.Tried, row)
		})
	})
}

// killRound returns a round that kills a certain node of the usual cluster. If the store can survive
// that, it kills each node in turn.
func (p *planner) killRound(n harness.NodeID) round {
	kill, isOffered := firstOffered(expandFaultChoices(p.offer.Faults), namedFault{nemesis.KillKind, "rolling"})
	if !isOffered {
		kill = namedFault{nemesis.KillKind, string(n)}
	}

	r := p.nodeDownRound(kill, 0)
	r.Nodes = p.userChoices.Nodes
	return r
}

func killSituation(n harness.NodeID) string { return "a kill of " + string(n) }

// killedNodeRows returns the rows of the nodes without a disk that a run has killed.
func killedNodeRows(res harness.Result) (rows []string) {
	for _, f := range res.Faults {
		if f.Fault.Diskless && f.Evidence.IsVerified() && len(f.Fault.Nodes) == 1 {
			rows = append(rows, result.SituationRowName(killSituation(f.Fault.Nodes[0])))
		}
	}
	return rows
}

// faultOnAllNodes returns a power loss if that is possible. But if the store is known to fail in a
// power loss, a kill shows more.
func (p *planner) faultOnAllNodes(offered []namedFault) (namedFault, bool) {
	if slices.ContainsFunc(p.known.Names(), needsPowerLoss) {
		return firstOffered(offered, killAll, powerAll)
	}
	return firstOffered(offered, powerAll, killAll)
}

func needsPowerLoss(name string) bool {
	return slices.Contains(failure.Parse(name).Kinds, nemesis.PowerKind)
}

// awaitsUntriedKind reports whether the rounds before the second long run have yet to try some kind
// of fault. A kind that they have left out may never get its turn.
func (p *planner) awaitsUntriedKind() bool {
	rounds := p.roundsFor(forSweep, forEpisode, forSearch)
	isUntried := func(f namedFault) bool {
		return f.kind != engine.NoNemesis &&
			!slices.ContainsFunc(rounds, func(r *round) bool { return engine.ListsFaultKind(r.Nemesis, f.kind) })
	}
	return p.hasSeed && !p.runsOnlyEpisodes() && p.drawnRoundCount() <= 1 &&
		slices.ContainsFunc(expandFaultChoices(p.offer.Faults), isUntried)
}
