package hunt

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/search/hunt/result"
)

// Each hunt has a long partition, because a store may give up on a peer long after it has noticed a
// fault. A store without a notice gets faults of a few seconds otherwise, and so a second one.
//
// The longer one outlasts most failure detectors. The built-in target files have their defaults,
// with sources: 8 s for memberlist, 22 s for ScyllaDB, 25 s for Cassandra and 31 s for Redis
// Sentinel. A store with a quick detector may have dropped its hints by then, so that only the
// shorter one tests them.
var (
	quickDetection = longPartition("a partition that outlasts quick failure detectors", 10*time.Second)
	slowDetection  = longPartition("a partition that outlasts common failure detectors", 35*time.Second)
)

// longPartitionBudgetMin is the least budget that the long partitions may exceed.
const longPartitionBudgetMin = 2 * time.Minute

// longPartition returns the pattern of a partition that is planned for a store with this notice.
func longPartition(name string, notice time.Duration) *faultPattern {
	return &faultPattern{
		name:        name,
		notice:      notice,
		dataForms:   []string{plainData},
		drawTraffic: func(*planner, *round) {}, // the default, with clients on all nodes
	}
}

func (r round) isLongPartition() bool {
	return r.Pattern == quickDetection.name || r.Pattern == slowDetection.name
}

// nextLongPartition is the source of the long partitions that the extra cluster has not had.
func (p *planner) nextLongPartition() (round, bool) {
	offered := expandFaultChoices(p.offer.Faults)
	if selection, ok := p.selectLongPartition(offered, p.isLongPartitionDue); ok {
		return p.drawRound(selection, offered), true
	}
	return round{}, false
}

// possibleLongPartitions returns none if the user has said how long faults must be.
func (p *planner) possibleLongPartitions(offered []namedFault) []*faultPattern {
	switch isNeeded := p.userChoices.FaultTime+p.userChoices.Time == 0 && !p.runsOnlyEpisodes(); {
	case !isNeeded, !p.offer.CanAlternateFaults, !slices.Contains(offered, halves):
		return nil
	case p.offer.Notice > 0:
		return []*faultPattern{slowDetection}
	}
	return []*faultPattern{quickDetection, slowDetection}
}

// selectLongPartition returns the first long partition that is due, and is not running.
func (p *planner) selectLongPartition(offered []namedFault, isDue func(*faultPattern) bool) (faultSelection, bool) {
	for _, pt := range p.possibleLongPartitions(offered) {
		if isDue(pt) && !slices.ContainsFunc(p.running, func(r round) bool { return r.Pattern == pt.name }) {
			return faultSelection{pt, []namedFault{halves}}, true
		}
	}
	return faultSelection{}, false
}

// isLongPartitionDue reports whether the hunt has not had a long partition, and has the time for it.
// On the extra cluster it must have occurred, because heavy rounds end the load there.
func (p *planner) isLongPartitionDue(pt *faultPattern) bool {
	load := max(pt.notice, p.offer.Notice) + loadTimeBeyondNotice
	hasTime := p.loadTimeLeft(0) > load || p.mayExceedBudgetForLongPartitions() && p.loadTimeBeforeDeadline() > load

	hasHad := slices.ContainsFunc(p.finishedEntriesOf(pt), func(e *logEntry) bool {
		return e.Round.Purpose != forRapidFaults || slices.Contains(e.Summary.Tried, result.SituationRowName(pt.name))
	})
	return p.hasSeed && !p.stoppedByFailFast() && hasTime && !hasHad
}

// longPartitionRows returns the row of a run's long partition, if that has lasted long enough under
// load.
func longPartitionRows(a *attempt) []string {
	notice := a.round.TimeLimits.Notice
	if a.round.isLongPartition() && slices.ContainsFunc(a.Faults, func(f harness.FaultRecord) bool {
		return f.Evidence.IsVerified() && f.Ops > 0 && f.Evidence.Healed-f.Evidence.Injected >= notice
	}) {
		return []string{result.SituationRowName(a.round.Pattern)}
	}
	return nil
}

// mayExceedBudgetForLongPartitions reports whether the hunt would otherwise pass without them.
func (p *planner) mayExceedBudgetForLongPartitions() bool {
	return p.part.Plan.Budget >= longPartitionBudgetMin && !slices.ContainsFunc(p.part.Groups, p.failsHunt)
}
