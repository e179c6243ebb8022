package hunt

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/redundancy"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/interrupt"
	"cartwheel/nemesis/episode"
)

// A replica that has died behind a working quorum shows in no run. So the hunt checks the
// redundancy of each cluster that has had faults, before it gives that cluster up.
//
// These checks belong to a cluster and not to a seed, so no source proposes them.

// noAvailability is the claim that rules out a check of redundancy.
const noAvailability = "none"

// redundancyEpisode returns the check for which the hunt has the faults.
func (p *planner) redundancyEpisode() (e episode.Episode, ok bool) {
	isWanted := p.offer.StartsNodes && len(p.offer.DataNodes) >= episode.NodesMin && p.episodeWorkload() != "" &&
		p.offer.Availability != noAvailability
	for _, name := range []string{episode.Redundancy, episode.RedundancyWithoutRestart} {
		e, _ = episode.Find(name)
		losesAllData := p.offer.Diskless && name == episode.Redundancy
		if isWanted && !losesAllData && p.offer.HasFaults(e.Nemesis()) {
			return e, true
		}
	}
	return e, false
}

// redundancyRound returns the check for the cluster of a round. There is none once the store has
// failed one, because each further failure would cost the time to settle. The store's claim of
// availability is not about its smallest cluster.
func (p *planner) redundancyRound(on round) (r round, ok bool) {
	e, ok := p.redundancyEpisode()
	r = round{Purpose: forRedundancy}
	r.Seed, r.Episode, r.Nemesis, r.Time = on.Seed, e.Name, e.Nemesis(), e.Length()
	r.Nodes, r.Settings, r.TimeLimits = on.Nodes, on.Settings, p.userChoices.TimeLimits
	r.Availability, r.Workload = p.userChoices.Availability, p.redundancyWorkload()

	isLoss := func(name string) bool { return failure.AnomalyKind(name) == redundancy.Lost }
	return r, ok && !on.isOnSmallestCluster(p.offer) && !p.stoppedByFailFast() && p.loadTimeBeforeDeadline() > 0 &&
		!slices.ContainsFunc(p.failureNames(), isLoss)
}

// redundancyWorkload returns the workload with the fewest functions among those that have episodes.
func (p *planner) redundancyWorkload() string {
	if workloads := intersection(p.offer.EpisodeWorkloads, p.offer.Workloads); len(workloads) > 0 {
		return workloads[len(workloads)-1]
	}
	return ""
}

// giveUpClusters checks the redundancy of some clusters where that is due, and stops them. After
// the budget, only the first check of a hunt is due. The caller must not be the goroutine of the
// loop.
func (h *Hunt) giveUpClusters(ctx context.Context, all ...*pooledCluster) (err error) {
	for _, c := range all {
		var check *attempt
		h.callInLoop(func() {
			r, ok := h.planner.redundancyRound(c.lastRound)
			isLate := h.Budget > 0 && h.elapsed() > h.Budget && h.log.Part.Tally.RedundancyChecks+len(h.checking) > 0
			if ok && !isLate && c.mayCheckRedundancy && !h.cannotSpareNode && ctx.Err() == nil {
				check = h.newAttempt(r)
				check.notePastOf(c)
			}
		})

		if check != nil && h.restoreMembersForCheck(ctx, c) {
			h.runRedundancyAttempt(ctx, check, c)
		}
		err = errors.Join(err, c.Stop(ctx))
	}
	return err
}

// restoreMembersForCheck reports whether a cluster has its initial members again. Otherwise the
// check would run on new nodes, and show nothing.
func (h *Hunt) restoreMembersForCheck(ctx context.Context, c *pooledCluster) bool {
	say := func(text string) { h.callInLoop(func() { h.Progressf("  seed %d: %s", c.lastRound.Seed, text) }) }
	if c.hasChangedMembers {
		say("undoing its change of members, to check the redundancy")
	}

	err := c.RestoreMembers(ctx)
	if err != nil {
		say(h.Job.Secrets.Mask("redundancy was not checked, because the change could not be undone: " + err.Error()))
	}
	return err == nil
}

func (h *Hunt) runRedundancyAttempt(ctx context.Context, a *attempt, c *pooledCluster) {
	running, control := interrupt.ForRun(ctx)
	defer control.Stop(errEnough)
	h.callInLoop(func() { a.control, h.checking = control, append(h.checking, a) })

	h.runAttempt(running, a, c)
	h.callInLoop(func() {
		h.checking = filter(h.checking, func(other *attempt) bool { return other != a })
		h.finishAttempt(ctx, a)
	})
}

// noteRedundancyCheck counts a check in its entry, or says why it had no result.
func (h *Hunt) noteRedundancyCheck(e *logEntry, a *attempt) {
	switch {
	case a.Verdict != harness.Unknown:
		e.Summary.Record.RedundancyChecks = 1
	case !a.cutOff:
		e.Summary.Limits = append(e.Summary.Limits,
			fmt.Sprintf("a check of redundancy had no verdict: %s (%s)", a.Reasons[0], relativeRunPath(a.Dir)))
		h.cannotSpareNode = h.cannotSpareNode || slices.ContainsFunc(a.Findings, func(f harness.Finding) bool {
			return f.Checker == redundancy.Name && f.Unchecked
		})
	}
}
