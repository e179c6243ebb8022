package hunt

import (
	"time"
)

// A roundSource proposes rounds. It must depend only on what the planner knows, because the hunt
// may ask without starting the round, and may be resumed by another process.
type roundSource func(*planner) (r round, ok bool)

// allSources is the order of a hunt: a source gets its turn only if all before it have no round.
var allSources = []roundSource{
	(*planner).nextRepeat,       // a run that the hunt itself may have spoiled, alone
	(*planner).nextSmokeTest,    // a short run that shows whether the baseline serves
	(*planner).nextLikelyReplay, // a likely regression, on this build and on the baseline
	(*planner).nextControlRun,   // workloads that have not run without faults yet
	(*planner).nextSeed,
	(*planner).nextReplay,    // the failures that are still undecided
	(*planner).nextShrinking, // a smaller run for each new failure
}

// nextSeed is the source of the rounds that each use up a seed.
func (p *planner) nextSeed() (round, bool) {
	if p.runsOnlyEpisodes() {
		return p.firstProposal((*planner).nextEpisode)
	}
	return p.firstProposal(
		(*planner).nextEarlyOldFailure, // the smallest runs of earlier hunts' failures
		(*planner).nextSweepRound,      // seconds of each thing that no episode has
		(*planner).nextLongRun,         // when its turn has come
		(*planner).nextEpisode,         // the one with the most new pairs of faults
	)
}

const (
	// wideEpisodes is about how many episodes give each family of faults its turn.
	wideEpisodes = 12
	// wideSearchTimeMin is how long a hunt tries to get through those, even if that is most of its
	// budget.
	wideSearchTimeMin = 4 * time.Minute
)

// nextLongRun is the source of the runs with a steady load. Once the search has gone wide, they get
// at most half of the time, and about a third of the clusters.
func (p *planner) nextLongRun() (round, bool) {
	isStillWide := len(p.roundsFor(forEpisode)) < wideEpisodes &&
		p.elapsed < max(wideSearchTimeMin, p.part.Plan.Budget/2)
	hasHadItsShare := 2*len(filter(p.running, round.isLongRun)) > len(filter(p.running, round.isEpisode)) ||
		p.timeSpentOn(round.isLongRun) > p.timeSpentOn(round.isEpisode)

	if len(p.possibleEpisodes()) > 0 && (isStillWide || hasHadItsShare) {
		r, ok := p.nextLongPartition() // unless a further episode would leave no time for it
		return r, ok && p.timeLeft() < r.Time+p.episodeTime()
	}

	return p.firstProposal(
		(*planner).nextLongPartition, // one that outlasts most timers of a store
		(*planner).nextOldFailure,
		(*planner).nextFollowUp, // of something that a checker had to allow
		(*planner).nextDraw,     // the pattern and the faults that were tried least
	)
}

func (p *planner) timeSpentOn(selects func(round) bool) (spent time.Duration) {
	for _, e := range p.log {
		if selects(e.Round) {
			spent += e.Took
		}
	}
	return spent
}

// firstProposal asks sources in order. No proposal depends on the sources that were asked before.
func (p *planner) firstProposal(sources ...roundSource) (round, bool) {
	for _, source := range sources {
		p.resetChoiceState()
		if r, ok := source(p); ok {
			return r, true
		}
	}
	return round{}, false
}
