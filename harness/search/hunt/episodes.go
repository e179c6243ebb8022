package hunt

import (
	"cmp"
	"context"
	"slices"
	"time"

	"cartwheel/harness/engine"
	"cartwheel/nemesis/episode"
)

// allEpisodes is the value of --episode with which a hunt runs every episode, and nothing else.
const allEpisodes = "all"

const (
	// episodeClustersMax is how many clusters run episodes beside the other rounds.
	episodeClustersMax = 2
	// quickEpisodeMax is about twice what an episode of a light store takes on an idle machine.
	quickEpisodeMax = 25 * time.Second
)

// episodeCountKey is the name under which the planner counts an episode's runs.
func episodeCountKey(name string) string { return "episode " + name }

func (p *planner) runsOnlyEpisodes() bool { return p.userChoices.Episode != "" }

// possibleEpisodes returns the episodes that the store supports and the user allows.
func (p *planner) possibleEpisodes() []episode.Episode {
	user, offered := p.userChoices, expandFaultChoices(p.offer.Faults)
	if user.Time > 0 || len(user.FlagsThatExcludeEpisodes()) > 0 || p.episodeWorkload() == "" {
		return nil
	}

	candidates := episode.All(p.offer.DataNodes)
	if named, err := episode.Find(user.Episode); err == nil && len(candidates) > 0 {
		candidates = []episode.Episode{named}
	}

	isOffered := map[string]bool{} // by list of faults, which many episodes share
	return filter(candidates, func(e episode.Episode) bool {
		if p.offer.Diskless && e.KillsDifferentNodes() { // it may destroy all copies of a key
			return false
		}
		if _, isKnown := isOffered[e.Nemesis()]; !isKnown {
			isOffered[e.Nemesis()] = hasAllFaults(offered, e.Nemesis())
		}
		return isOffered[e.Nemesis()]
	})
}

// hasAllFaults reports whether some faults include all of a list such as "kill=one+all,pause=one".
func hasAllFaults(faults []namedFault, list string) bool {
	return !slices.ContainsFunc(parseFaultList(list), func(f namedFault) bool { return !slices.Contains(faults, f) })
}

// checkEpisodeChoice returns an error if the user has asked for episodes, and the hunt has none.
func (p *planner) checkEpisodeChoice() error {
	name := p.userChoices.Episode
	if _, err := episode.Find(name); err != nil && name != "" && name != allEpisodes {
		return engine.Invalidf("%w", err)
	}
	if name != "" && len(p.possibleEpisodes()) == 0 {
		return engine.Invalidf("--episode %s: no such episode is possible in this hunt; docs/reference/EPISODES.md "+
			"says which nodes, faults, workloads and flags they need", name)
	}
	return nil
}

// episodeWorkload returns the workload with the most functions among those that have episodes, or "".
func (p *planner) episodeWorkload() string {
	return cmp.Or(intersection(p.offer.EpisodeWorkloads, p.offer.Workloads)...)
}

// nextEpisode is the source of episodes. It chooses among those that this hunt and earlier ones
// have run least. The parts of a hunt begin at different ones. An episode with the faults of a
// failure counts as run once more, because it would mostly show that failure again.
func (p *planner) nextEpisode() (round, bool) {
	all := p.possibleEpisodes()
	if len(all) == 0 || !p.hasTimeForEpisode() {
		return round{}, false
	}

	candidates, failing, parts := make([]episode.Candidate, len(all)), p.failingKinds(), p.part.Plan.Parts
	for i, e := range all {
		key := episodeCountKey(e.Name)
		runs := p.earlier.Planned[key] + p.timesChosenInThisHunt(key)
		candidates[i] = episode.Candidate{Episode: e, Runs: runs, Turn: runs*parts + (i+p.part.Number)%parts}
		if slices.ContainsFunc(failing, func(kind string) bool { return engine.ListsFaultKind(e.Nemesis(), kind) }) {
			candidates[i].Turn += parts
		}
	}

	e, r := episode.Next(candidates), p.newRound(forEpisode)
	r.Episode, r.Nemesis, r.Time, r.Workload = e.Name, e.Nemesis(), e.Length(), p.episodeWorkload()
	r.Choices[episodeCountKey(e.Name)]++
	if !p.offer.StartsNodes {
		setDefault(&r.Rate, usualRate)
	}
	return r, true
}

// episodeTimes returns how long the hunt's episodes have taken, in order.
func (p *planner) episodeTimes() (times []time.Duration) {
	for _, e := range p.log {
		if e.Round.Purpose == forEpisode && e.Summary != nil && !e.Summary.EndedEarly {
			times = append(times, e.Took)
		}
	}
	return times
}

// wasLastEpisodeQuick reports whether the machine copes with its clusters, even if it is never idle.
func (p *planner) wasLastEpisodeQuick() bool {
	times := p.episodeTimes()
	return len(times) > 0 && times[len(times)-1] <= quickEpisodeMax
}

// hasTimeForEpisode reports whether an episode that begins now is likely to end within the budget.
func (p *planner) hasTimeForEpisode() bool {
	needed := cmp.Or(median(p.episodeTimes()), runEndTime+2*p.offer.Notice)
	return p.hasSeed && !p.stoppedByFailFast() &&
		(p.timeLeft()-p.replayAndShrinkReserve() > needed || p.runsOnlyEpisodes() && p.needsSeedForVerdict())
}

// nextOverdueEpisode is the source of episodes for a hunt that has no room for their own cluster. They
// then take turns with the other rounds, and get two fifths of the time.
func (p *planner) nextOverdueEpisode() (round, bool) {
	var spent time.Duration
	for _, took := range p.episodeTimes() {
		spent += took
	}

	if p.firstDraw || 5*spent > 2*p.elapsed || slices.ContainsFunc(p.running, round.isEpisode) {
		return round{}, false
	}
	return p.nextEpisode()
}

// scheduleEpisode begins an episode on a cluster of its own, if the machine has room for it.
func (h *Hunt) scheduleEpisode(ctx context.Context) {
	if ctx.Err() != nil || h.Budget == 0 || !h.hasRoomForEpisode() {
		return
	}

	r, ok := h.planner.nextFrom(h.elapsed(), roundsOf(h.running), (*planner).nextEpisode)
	if ok && len(h.planner.workloadsWithoutControl(r.workloads())) == 0 {
		h.startRound(ctx, r, &h.episodeClusters)
	}
}

// hasRoomForEpisode reports whether a further episode may run. The longer rounds would soon take all
// idle time, so once the machine has had room for episodes, they keep one cluster.
func (h *Hunt) hasRoomForEpisode() bool {
	running := len(h.episodeClusters.busy)
	if running == 0 && h.episodeClusters.hasBeenUsed {
		return !slices.ContainsFunc(roundsOf(h.running), round.needsWholeMachine) &&
			h.clusters.capacity.hasMemoryForCluster()
	}
	return running < episodeClustersMax && h.mayRunBesideOthers()
}
