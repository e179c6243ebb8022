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

// longPartition returns the pattern of a partition that is planned for a store with this notice.
func longPartition(name string, notice time.Duration) *faultPattern {
	return &faultPattern{
		name:        name,
		notice:      notice,
		dataForms:   []string{plainData},
		drawTraffic: (*planner).drawSweepTraffic,
	}
}

func (r round) isLongPartition() bool {
	return r.Pattern == quickDetection.name || r.Pattern == slowDetection.name
}

// nextLongPartition is the source of the long partitions, if there is time for them.
func (p *planner) nextLongPartition() (round, bool) {
	offered := expandFaultChoices(p.offer.Faults)
	for _, pt := range p.possibleLongPartitions(offered) {
		hasBegun := len(p.finishedEntriesOf(pt)) > 0 ||
			slices.ContainsFunc(p.running, func(r round) bool { return r.Pattern == pt.name })
		hasTime := p.timeLeft() > max(pt.notice, p.offer.Notice)+loadTimeBeyondNotice
		if !hasBegun && hasTime && p.hasSeed && !p.stoppedByFailFast() {
			return p.drawRound(forSearch, faultSelection{pt, []namedFault{halves}}, offered), true
		}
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
