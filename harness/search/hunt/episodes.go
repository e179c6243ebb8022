package hunt

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness/engine"
	"cartwheel/nemesis/episode"
)

// allEpisodes is the value of --episode with which a hunt runs every episode, and nothing else.
const allEpisodes = "all"

// unusualKeysEpisodeEvery is the interval of the episodes with unusual keys. Hints and transfers
// may encode keys in their own way.
const unusualKeysEpisodeEvery = 5

// episodeCountKey is the name under which the planner counts an episode's runs.
func episodeCountKey(name string) string { return "episode " + name }

func (p *planner) runsOnlyEpisodes() bool { return p.userChoices.Episode != "" }

// episodeKinds returns the kinds of fault that the possible episodes have.
func (p *planner) episodeKinds() (kinds []string) {
	possible := p.possibleEpisodes()
	for _, f := range p.offer.Faults {
		hasKind := func(e episode.Episode) bool { return engine.ListsFaultKind(e.Nemesis(), f.Kind) }
		if slices.ContainsFunc(possible, hasKind) {
			kinds = append(kinds, f.Kind)
		}
	}
	return kinds
}

// possibleEpisodes returns the episodes that the store supports and the user allows.
func (p *planner) possibleEpisodes() []episode.Episode {
	// The loop asks every second, and the offer seldom changes.
	if offer := fmt.Sprint(p.offer.Faults, p.offer.Workloads, p.offer.Diskless); offer != p.episodesOffer {
		p.episodes, p.episodesOffer = p.selectPossibleEpisodes(), offer
	}
	return p.episodes
}

func (p *planner) selectPossibleEpisodes() []episode.Episode {
	user := p.userChoices
	if user.Time > 0 || len(user.FlagsThatExcludeEpisodes()) > 0 || p.episodeWorkload() == "" {
		return nil
	}

	candidates := episode.All(len(p.offer.DataNodes))
	if named, err := episode.Find(user.Episode); err == nil && len(candidates) > 0 {
		candidates = []episode.Episode{named}
	}

	return filter(candidates, func(e episode.Episode) bool {
		mayDestroyAllCopies := p.offer.Diskless && e.KillsDifferentNodes()
		return !mayDestroyAllCopies && p.offer.HasFaults(e.Nemesis())
	})
}

// checkEpisodeChoice returns an error if the user has asked for episodes, and the hunt has none.
func (p *planner) checkEpisodeChoice() error {
	name := p.userChoices.Episode
	if _, err := episode.Find(name); err != nil && name != "" && name != allEpisodes {
		return engine.Invalidf("%w", err)
	}
	if name != "" && len(p.possibleEpisodes()) == 0 {
		return engine.Invalidf("--episode %s: no such episode is possible in this hunt; docs/guides/HUNTS.md "+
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

	e, r := episode.Next(candidates, p.part.Plan.First), p.newRound(forEpisode)
	r.Episode, r.Nemesis, r.Time, r.Workload = e.Name, e.Nemesis(), e.Length(), p.episodeWorkload()
	r.Choices[episodeCountKey(e.Name)]++
	if !p.offer.StartsNodes {
		setDefault(&r.Rate, usualRate)
	} else if !p.plainKeys && (len(p.roundsFor(forEpisode))+1)%unusualKeysEpisodeEvery == 0 {
		r.UnusualKeys = true
	}
	return r, true
}

// episodeTime returns how long an episode usually takes.
func (p *planner) episodeTime() time.Duration {
	var times []time.Duration
	for _, e := range p.log {
		if e.Round.Purpose == forEpisode && e.Summary != nil && !e.Summary.EndedEarly {
			times = append(times, e.Took)
		}
	}
	return cmp.Or(median(times), runEndTime+2*p.offer.Notice)
}

// hasTimeForEpisode reports whether an episode that begins now is likely to end within the budget.
func (p *planner) hasTimeForEpisode() bool {
	return p.hasSeed && !p.stoppedByFailFast() &&
		(p.timeLeft()+runEndTime-p.replayAndShrinkReserve() > p.episodeTime() || p.needsSeedForVerdict())
}
