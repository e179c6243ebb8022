package realnodes

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/search/hunt"
)

// A store that does not say when it notices a fault gets faults of a few seconds. Its failure detector,
// and all that follows from it, might never run. So each hunt of such a store has one long partition.

// assumedNotice is longer than most failure detectors need by default. The built-in target files have
// the sources: 8 s for memberlist, 22 s for ScyllaDB, 25 s for Cassandra and 31 s for Redis Sentinel.
const assumedNotice = 35 * time.Second

// longPartitionBudgetMin is the least budget that the long partition may exceed.
const longPartitionBudgetMin = 2 * time.Minute

var longPartition = situation{
	"a partition that outlasts common failure detectors", longPartitionPattern, halves,
	func(a *attempt) bool {
		return slices.ContainsFunc(a.Faults, func(f harness.FaultRecord) bool {
			return f.Evidence.Proven() && f.Ops > 0 && f.Evidence.Healed-f.Evidence.Injected >= assumedNotice
		})
	},
}

// needsLongPartition reports whether nobody has said how long faults must be.
func (p *planner) needsLongPartition() bool {
	return p.offer.Turns && p.offer.Notice == 0 && p.userChoices.FaultTime == 0 && p.userChoices.Time == 0
}

// nextLongPartition is the source of the long partition, unless the cluster of rapid faults has had it.
func (p *planner) nextLongPartition() (round, bool) {
	offered := expandFaultChoices(p.offer.Faults)
	isPossible := slices.ContainsFunc(p.possibleSituations(offered), func(s situation) bool {
		return s.pattern == longPartitionPattern
	})
	hasTime := p.loadTimeLeft(0) > assumedNotice+loadTimeBeyondNotice || p.mayExceedBudgetForLongPartition()

	if !isPossible || p.hasHadLongPartition() || !hasTime || !p.hasSeed || p.stoppedByFailFast() {
		return round{}, false
	}
	return p.drawRound(p.selectFaults(longPartitionPattern, offered, forever), offered), true
}

// hasHadLongPartition reports whether that round is running or has ended. On the cluster of rapid faults
// it must have had its full length, because heavy rounds end the load there.
func (p *planner) hasHadLongPartition() bool {
	return slices.ContainsFunc(p.running, func(r round) bool { return r.Pattern == longPartitionPattern.name }) ||
		slices.ContainsFunc(p.finishedEntriesOf(longPartitionPattern), func(e *logEntry) bool {
			return e.Round.Purpose != forRapidFaults ||
				slices.Contains(e.Finding.Tried, hunt.SituationRowName(longPartition.name))
		})
}

// mayExceedBudgetForLongPartition reports whether the hunt would otherwise pass without that partition.
func (p *planner) mayExceedBudgetForLongPartition() bool {
	return p.part.Plan.Budget >= longPartitionBudgetMin && !slices.ContainsFunc(p.part.Groups, p.failsHunt) &&
		p.loadTimeBeforeDeadline() > assumedNotice+loadTimeBeyondNotice
}
