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
// redundancy of each cluster that has had faults, before it gives that cluster up. If the store
// claims no availability, the same check on a cluster without faults shows whether the store can
// spare a node at all.
//
// These checks belong to a cluster and not to a seed, so no source proposes them.

// The claim of availability that a check of redundancy tests, and the one that rules out such a
// check.
const oneNodeAway, noAvailability = "away=1", "none"

// A tolerance says whether the clusters of one shape serve while any one node is away.
type tolerance int

const (
	toleranceUntried tolerance = iota
	toleranceUnknown           // the control run has not ended, or had no result
	toleranceClaimed
	toleranceSeen
	toleranceLacking
)

// redundancyEpisode returns the check for which the hunt has the faults.
func (p *planner) redundancyEpisode() (e episode.Episode, ok bool) {
	isWanted := p.offer.StartsNodes && len(p.offer.DataNodes) >= episode.NodesMin && p.episodeWorkload() != "" &&
		p.offer.Availability != noAvailability
	for _, name := range []string{episode.Redundancy, episode.RedundancyWithoutRestart} {
		e, _ = episode.Find(name)
		losesAllData := p.offer.Diskless && name == episode.Redundancy
		if isWanted && !losesAllData && hasAllFaults(expandFaultChoices(p.offer.Faults), e.Nemesis()) {
			return e, true
		}
	}
	return e, false
}

// redundancyRound returns the check for the cluster of a round. There is none once the store has
// failed one, because each further failure would cost the time to settle.
func (p *planner) redundancyRound(on round, why roundPurpose) (r round, ok bool) {
	e, ok := p.redundancyEpisode()
	r = round{Purpose: why}
	r.Seed, r.Episode, r.Nemesis, r.Time = on.Seed, e.Name, e.Nemesis(), e.Length()
	r.Nodes, r.Settings, r.TimeLimits = on.Nodes, on.Settings, p.userChoices.TimeLimits
	r.Availability, r.Workload = p.userChoices.Availability, p.redundancyWorkload()
	if on.isOnSmallestCluster(p.offer) {
		r.useSmallestCluster(p.offer)
	}

	isLoss := func(name string) bool { return failure.AnomalyKind(name) == redundancy.Lost }
	return r, ok && !p.stoppedByFailFast() && p.loadTimeBeforeDeadline() > 0 &&
		!slices.ContainsFunc(p.failureNames(), isLoss)
}

// redundancyWorkload returns the workload with the fewest functions among those that have episodes.
func (p *planner) redundancyWorkload() string {
	if workloads := intersection(p.offer.EpisodeWorkloads, p.offer.Workloads); len(workloads) > 0 {
		return workloads[len(workloads)-1]
	}
	return ""
}

// toleranceOf returns what is known of the clusters on which a check runs.
func (h *Hunt) toleranceOf(check round) tolerance {
	isClaimed := redundancy.IsClaimed(h.offer.Availability, h.offer.DataNodes, harness.Layout{})
	if isClaimed && !check.isOnSmallestCluster(h.offer) {
		return toleranceClaimed
	}
	return h.tolerances[check.clusterShape()]
}

// controlRedundancy runs the control for the shape of an attempt's cluster, if that is needed and
// the attempt is about to give the cluster its first faults. It stops the cluster if the control
// has spoiled it.
func (h *Hunt) controlRedundancy(ctx context.Context, a *attempt, c *pooledCluster) error {
	var control *attempt
	h.callInLoop(func() {
		r, ok := h.planner.redundancyRound(a.round, forRedundancyControl)
		isFirst := a.round.countsAsSeedRun() && !redundancy.IsEpisode(a.round.Episode) && a.round.UpgradeFrom == "" &&
			len(c.pastFaultKinds) == 0
		if ok && isFirst && h.toleranceOf(r) == toleranceUntried {
			h.tolerances[r.clusterShape()] = toleranceUnknown
			control = h.newRedundancyAttempt(r, c)
		}
	})
	if control == nil {
		return nil
	}

	h.runRedundancyAttempt(ctx, control, c)
	if c.mayCheckRedundancy = false; !c.isHealthyAfter(control.Result) {
		return c.reset(ctx)
	}
	return nil
}

// giveUpClusters checks the redundancy of some clusters where that is due, and stops them. After
// the budget, only the first check of a hunt is due. The caller must not be the goroutine of the
// loop.
func (h *Hunt) giveUpClusters(ctx context.Context, all ...*pooledCluster) (err error) {
	for _, c := range all {
		var check *attempt
		h.callInLoop(func() {
			r, ok := h.planner.redundancyRound(c.lastRound, forRedundancy)
			known := h.toleranceOf(r)
			if known == toleranceSeen {
				r.Availability = oneNodeAway
			}
			isLate := h.Budget > 0 && h.elapsed() > h.Budget && h.log.Part.Tally.RedundancyChecks+len(h.checking) > 0
			if ok && !isLate && c.mayCheckRedundancy && known != toleranceLacking && ctx.Err() == nil {
				check = h.newRedundancyAttempt(r, c)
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

func (h *Hunt) newRedundancyAttempt(r round, c *pooledCluster) *attempt {
	a := h.newAttempt(r)
	a.notePastOf(c)
	return a
}

func (h *Hunt) runRedundancyAttempt(ctx context.Context, a *attempt, c *pooledCluster) {
	running, control := interrupt.ForRun(ctx)
	defer control.Stop(errEnough)
	h.callInLoop(func() { a.control, h.checking = control, append(h.checking, a) })

	h.runAttempt(running, a, c)
	h.callInLoop(func() {
		h.checking = filter(h.checking, func(other *attempt) bool { return other != a })
		if a.round.Purpose == forRedundancyControl {
			h.tolerances[a.round.clusterShape()] = toleranceShownBy(a.Result)
		}
		h.finishAttempt(ctx, a)
	})
}

// toleranceShownBy returns what the absences before the restart have shown in a control run.
func toleranceShownBy(control harness.Result) tolerance {
	i := slices.IndexFunc(control.Findings, func(f harness.Finding) bool { return f.Checker == redundancy.Name })
	switch {
	case i < 0 || control.Findings[i].Verdict == harness.Unknown:
		return toleranceUnknown
	case control.Findings[i].Unchecked:
		return toleranceLacking
	case len(control.Doubts) > 0 || control.Verdict == harness.Unknown:
		return toleranceUnknown
	}
	return toleranceSeen
}

// noteRedundancyCheck counts a check in its entry, or says why it had no result.
func (h *Hunt) noteRedundancyCheck(e *logEntry, a *attempt) {
	switch {
	case a.Verdict == harness.Unknown && !a.cutOff:
		e.Summary.Limits = append(e.Summary.Limits, fmt.Sprintf("redundancy was not checked: %s", a.Reasons[0]))
	case a.Verdict != harness.Unknown && a.round.Purpose == forRedundancy:
		e.Summary.Record.RedundancyChecks = 1
	}

	for i, g := range e.Summary.Failures {
		if g.Checker == redundancy.Name && a.round.Purpose == forRedundancy && h.toleranceOf(a.round) == toleranceSeen {
			e.Summary.Failures[i].Caveat = "The store claims no availability, but it served with any one node away " +
				"before it had faults."
		}
	}
}
