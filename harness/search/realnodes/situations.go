package realnodes

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/search/hunt"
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
			return f.Evidence.IsVerified() && f.Evidence.Reached != nil && f.Evidence.Reached.Starting
		})
	}},
	{"a replica that was down during thousands of writes", farBehindPattern, killAbsent, func(a *attempt) bool {
		return a.observer.summary().Keys["written while "+nodeUnreachable] >= farBehindKeys
	}},
}

// nextSituation is the source of the situations that the extra cluster has not had. Except for the long
// partitions, it leaves them to that cluster in the first half of the budget.
func (p *planner) nextSituation() (round, bool) {
	budget, offered := p.part.Plan.Budget, expandFaultChoices(p.offer.Faults)
	isLate := budget > 0 && p.elapsed >= budget/2 && p.mayStartSeed(p.replayAndShrinkReserve())

	selection, ok := p.selectSituation(offered, func(s situation) bool {
		return p.isDueAsLongPartition(s) || s.pattern.notice == 0 && isLate && p.isUntried(s)
	})
	if !ok {
		return round{}, false
	}
	return p.drawRound(selection, offered), true
}

func (p *planner) possibleSituations(offered []namedFault) []situation {
	return filter(situations, func(s situation) bool {
		return (s.pattern.notice == 0 || p.needsLongPartitions()) &&
			slices.Contains(offered, s.fault) && len(p.supportedPatterns([]*faultPattern{s.pattern}, offered)) > 0
	})
}

// selectSituation returns the faults of the first situation that is due, and is not running.
func (p *planner) selectSituation(offered []namedFault, isDue func(situation) bool) (faultSelection, bool) {
	for _, s := range p.possibleSituations(offered) {
		if isDue(s) && !slices.ContainsFunc(p.running, func(r round) bool { return r.Pattern == s.pattern.name }) {
			return p.selectFaults(s.pattern, offered, forever), true
		}
	}
	return faultSelection{}, false
}

func (p *planner) isUntried(s situation) bool { return len(p.finishedEntriesOf(s.pattern)) == 0 }

// finishedEntriesOf returns the entries of the seeds that had a pattern, and were not cut off.
func (p *planner) finishedEntriesOf(pt *faultPattern) []*logEntry {
	return filter(p.log, func(e *logEntry) bool {
		return e.Round.Pattern == pt.name && e.Finding != nil && !e.Extra && !e.Finding.EndedEarly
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
