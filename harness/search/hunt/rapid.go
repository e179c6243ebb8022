package hunt

import (
	"context"
	"errors"
	"slices"
	"time"

	"cartwheel/harness"
)

// A round of long faults mostly waits: for the store to detect a fault, to recover, and to settle. An
// extra cluster uses that time: first for the untried kinds of fault, see [Hunt.hasRoomFor], and then
// for the rounds of [planner.selectSpareTimeFaults]. If a hunt may have only one cluster, these are
// drawn like any other.

// idleShareForExtraCluster is the idle share of the processors' time that a round on that cluster needs
// to begin. The measurement includes the previous such round, so a machine that it has filled gets a
// pause.
const idleShareForExtraCluster = 0.1

// quickRestartMax is the longest time that nodes may need to serve again after a rapid fault. Slower
// restarts, such as those of a JVM, would take the processors from the other rounds.
const quickRestartMax = 3 * time.Second

var errNeedsMachine = errors.New("another run of the hunt needed the machine")

// scheduleRapidFaults begins a round of rapid faults if the other rounds leave room for one, and ends
// its load if they no longer do.
func (h *Hunt) scheduleRapidFaults(ctx context.Context) {
	others := roundsOf(h.mainAttempts())
	i := slices.IndexFunc(h.running, func(a *attempt) bool { return a.round.Purpose == forRapidFaults })

	switch {
	case slices.ContainsFunc(others, round.needsWholeMachine):
		if i >= 0 {
			h.running[i].control.EndLoad(errNeedsMachine)
		}
	case i < 0 && ctx.Err() == nil && h.hasRoomForExtraCluster():
		if r, ok := h.planner.nextFrom(h.elapsed(), roundsOf(h.running), (*planner).nextSpareTimeRound); ok {
			h.startRound(ctx, r, &h.rapidClusters)
		}
	}
}

// needsWholeMachine reports whether another cluster could change the result of the round, or delay a
// proof.
func (r round) needsWholeMachine() bool {
	return r.isHeavy() || r.Limit != "" || !r.isPartOfSearch()
}

// hasRoomForExtraCluster reports whether one cluster more than the limit may run, besides those of
// episodes.
func (h *Hunt) hasRoomForExtraCluster() bool {
	return len(h.running)-len(h.episodeClusters.busy) <= h.clusters.limit() &&
		!slices.ContainsFunc(h.mainAttempts(), func(a *attempt) bool { return a.evaluated }) &&
		h.mayRunBesideOthers()
}

// mayRunBesideOthers reports whether the running rounds allow a further one. The store must have
// answered in each run, because a start takes the processors, and may fail. Episodes leave no time
// idle, so their speed then shows whether the machine has room.
func (h *Hunt) mayRunBesideOthers() bool {
	capacity := &h.clusters.capacity
	capacity.measure()
	hasRoom := capacity.hasIdleShare(idleShareForExtraCluster) ||
		len(h.episodeClusters.busy) > 0 && h.planner.wasLastEpisodeQuick() && capacity.hasMemoryForCluster()

	blocks := func(a *attempt) bool { return a.round.needsWholeMachine() || !a.observer.answered.Load() }
	return h.offer.StartsNodes && h.Workers == 0 && hasRoom && !slices.ContainsFunc(h.running, blocks)
}

// nextSpareTimeRound is the source of the rounds that run beside a seed of the search. It leaves out
// the faults under which the store is known to fail, because each failure costs a new cluster.
func (p *planner) nextSpareTimeRound() (round, bool) {
	user := p.userChoices
	if p.part.Plan.Budget == 0 || user.FaultTime > 0 || user.UpgradeFrom != "" || p.runsOnlyEpisodes() ||
		!slices.ContainsFunc(p.running, round.countsAsSeedRun) || !p.mayStartSeed(p.replayAndShrinkReserve()) {
		return round{}, false
	}

	_, choices := splitFaultChoices(p.offer.Faults, p.failingKinds()...)
	offered := expandFaultChoices(choices)
	if !p.restartsQuickly() {
		offered = filter(offered, func(f namedFault) bool { return !f.hasEffect(harness.KillsNodes) })
	}

	selection, ok := p.selectSpareTimeFaults(offered)
	if !ok {
		return round{}, false
	}

	r := p.drawRound(selection, offered)
	r.Purpose = forRapidFaults
	delete(r.Choices, drawCountKey)
	return r, len(p.workloadsWithoutControl(r.workloads())) == 0
}

// selectSpareTimeFaults returns what the hunt has not tried, and rapid faults only if nothing is left.
// The only long partition of a store with a notice must not take the time of the crash points.
func (p *planner) selectSpareTimeFaults(offered []namedFault) (faultSelection, bool) {
	if s, ok := p.selectLongPartition(offered, p.isUntried); ok && p.offer.Notice == 0 {
		return s, true
	}

	order := []*faultPattern{rapidFaultsPattern}
	if p.hasCrashPointsLeft() {
		order = []*faultPattern{crashPointsPattern, rapidFaultsPattern}
	}
	if order = p.supportedPatterns(order, offered); len(order) == 0 {
		return faultSelection{}, false
	}
	return p.selectFaults(order[0], offered, p.loadTimeLeft(0)), true
}

// hasCrashPointsLeft reports whether a further round may reach a point that has not been tried. A store
// may never return to some points, so the last round must have reached a new one.
func (p *planner) hasCrashPointsLeft() bool {
	done, points := p.finishedEntriesOf(crashPointsPattern), p.part.Tally.Points
	if len(done) == 0 {
		return true
	}

	for name, crashes := range done[len(done)-1].Summary.Points.Together {
		if crashes > 0 && crashes == points.Together[name] {
			return len(points.UntriedTogether()) > 0
		}
	}
	return false
}

// restartsQuickly reports whether runs have shown that restarts are quick.
func (p *planner) restartsQuickly() bool {
	var times []time.Duration
	for _, e := range p.log {
		if e.RestartTime > 0 {
			times = append(times, e.RestartTime)
		}
	}
	return len(times) > 0 && median(times) <= quickRestartMax
}
