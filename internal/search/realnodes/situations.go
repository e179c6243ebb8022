package realnodes

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/internal/search/hunt"
)

// A situation is a state of the store that many bugs need, and that draws rarely bring about. Every
// hunt gives each situation one round.
type situation struct {
	name     string
	pattern  *faultPattern
	fault    namedFault
	occurred func(*attempt) bool // in a round of the pattern
}

// farBehindKeys is how many keys must be written while a replica is away.
const farBehindKeys = 3000

var situations = []situation{
	quickDetection,
	slowDetection,
	{"a second crash during recovery", crashPointsPattern, crashRecovery, func(a *attempt) bool {
		return slices.ContainsFunc(a.Faults, func(f harness.FaultRecord) bool {
			return f.Evidence.Proven() && f.Evidence.Reached != nil && f.Evidence.Reached.Starting
		})
	}},
	{"a replica that was down during thousands of writes", farBehindPattern, killAbsent, func(a *attempt) bool {
		return a.observer.summary().Keys["written while "+nodeUnreachable] >= farBehindKeys
	}},
}

// nextLateSituation is the source of the situations for which the cluster of rapid faults has found
// no time in the first half of the budget.
func (p *planner) nextLateSituation() (round, bool) {
	budget := p.part.Plan.Budget
	if budget == 0 || p.elapsed < budget/2 || !p.mayStartSeed(p.replayAndShrinkReserve()) {
		return round{}, false
	}

	offered := p.faultsForNextDraw()
	if s, ok := p.selectSituation(offered); ok {
		return p.drawRound(s, offered), true
	}
	return round{}, false
}

func (p *planner) possibleSituations(offered []namedFault) []situation {
	return filter(situations, func(s situation) bool {
		return (s.pattern.notice == 0 || p.needsLongPartitions()) &&
			slices.Contains(offered, s.fault) && len(p.supportedPatterns([]*faultPattern{s.pattern}, offered)) > 0
	})
}

// selectSituation returns the faults of the first situation that has not had its round.
func (p *planner) selectSituation(offered []namedFault) (faultSelection, bool) {
	for _, s := range p.possibleSituations(offered) {
		isRunning := slices.ContainsFunc(p.running, func(r round) bool { return r.Pattern == s.pattern.name })
		if !isRunning && len(p.finishedEntriesOf(s.pattern)) == 0 {
			return p.selectFaults(s.pattern, offered, forever), true
		}
	}
	return faultSelection{}, false
}

// finishedEntriesOf returns the entries of the seeds that had a pattern, and were not cut off.
func (p *planner) finishedEntriesOf(pt *faultPattern) []*logEntry {
	return filter(p.log, func(e *logEntry) bool {
		return e.Round.Pattern == pt.name && e.Finding != nil && !e.Extra && !e.Finding.Cut
	})
}

// situationRows returns the rows of the situations that a run has brought about.
func situationRows(a *attempt) (rows []string) {
	for _, s := range situations {
		if a.round.Pattern == s.pattern.name && s.occurred(a) {
			rows = append(rows, hunt.SituationRowName(s.name))
		}
	}
	return rows
}
