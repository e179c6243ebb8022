package hunt

// A roundSource proposes rounds. It must depend only on what the planner knows, because the hunt
// may ask without starting the round, and may be resumed by another process.
type roundSource func(*planner) (r round, ok bool)

// allSources is the order of a hunt: a source gets its turn only if all before it have no round.
var allSources = []roundSource{
	(*planner).nextRepeat,       // a run that the hunt itself may have spoiled, more gently
	(*planner).nextSmokeTest,    // a short run that shows whether the baseline serves
	(*planner).nextLikelyReplay, // a likely regression, on this build and on the baseline
	(*planner).nextControlRun,   // workloads that have not run without faults yet
	(*planner).nextLargeValueControl,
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
		(*planner).nextOverdueEpisode,  // unless episodes have a cluster of their own
		(*planner).nextUntriedKind,     // every kind of fault once, before any depth
		(*planner).nextLongPartition,   // one that outlasts most timers of a store
		(*planner).nextOldFailure,
		(*planner).nextFollowUp, // of something that a checker had to allow
		(*planner).nextDraw,     // the pattern and the faults that were tried least
	)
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
