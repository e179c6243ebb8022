package realnodes

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/search/hunt"
)

// A store that does not say when it notices a fault gets faults of a few seconds. Its failure
// detector, and all that follows from it, might never run. So each hunt of such a store has two
// long partitions.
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

// longPartition returns the situation of a partition that is planned for a store with this notice.
func longPartition(name string, notice time.Duration) situation {
	pattern := &faultPattern{
		name:        "partition of more than " + notice.String(),
		accepts:     func(f namedFault) bool { return f == halves },
		kindsMax:    1,
		namesMax:    1,
		notice:      notice,
		dataForms:   []string{plainData},
		drawTraffic: func(*planner, *round) {}, // the default, with clients on all nodes
	}

	return situation{name, pattern, halves, func(a *attempt) bool {
		return slices.ContainsFunc(a.Faults, func(f harness.FaultRecord) bool {
			return f.Evidence.IsVerified() && f.Ops > 0 && f.Evidence.Healed-f.Evidence.Injected >= notice
		})
	}}
}

func (r round) isLongPartition() bool {
	return r.Pattern == quickDetection.pattern.name || r.Pattern == slowDetection.pattern.name
}

// needsLongPartitions reports whether nobody has said how long faults must be.
func (p *planner) needsLongPartitions() bool {
	return p.offer.CanAlternateFaults && p.offer.Notice == 0 && p.userChoices.FaultTime == 0 && p.userChoices.Time == 0
}

// isDueAsLongPartition reports whether a situation is a long partition that the hunt has not had, and
// has the time for. On the extra cluster it must have occurred, because heavy rounds end the load there.
func (p *planner) isDueAsLongPartition(s situation) bool {
	load := s.pattern.notice + loadTimeBeyondNotice
	hasTime := p.loadTimeLeft(0) > load || p.mayExceedBudgetForLongPartitions() && p.loadTimeBeforeDeadline() > load

	hasHad := slices.ContainsFunc(p.finishedEntriesOf(s.pattern), func(e *logEntry) bool {
		return e.Round.Purpose != forRapidFaults || slices.Contains(e.Finding.Tried, hunt.SituationRowName(s.name))
	})
	return s.pattern.notice > 0 && p.hasSeed && !p.stoppedByFailFast() && hasTime && !hasHad
}

// mayExceedBudgetForLongPartitions reports whether the hunt would otherwise pass without them.
func (p *planner) mayExceedBudgetForLongPartitions() bool {
	return p.part.Plan.Budget >= longPartitionBudgetMin && !slices.ContainsFunc(p.part.Groups, p.failsHunt)
}
