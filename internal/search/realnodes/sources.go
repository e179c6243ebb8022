package realnodes

import "time"

// A roundSource proposes rounds. It must depend only on what the planner knows, because the hunt
// may ask without starting the round, and may be resumed by another process.
type roundSource interface {
	next(p *planner) (r round, ok bool)
}

// allSources is the order of a hunt: a source gets its turn only if all before it have no round.
var allSources = orderedSources{
	repeatSource{},
	baselineSmokeTestSource{},
	replaySource{onlyLikely: true},
	controlRunSource{before: searchSources},
	searchSources,
	replaySource{},
	shrinkSource{},
}

// searchSources are the sources whose rounds each use up a seed.
var searchSources = orderedSources{
	oldFailureSource{limit: time.Minute},
	untriedKindSource{},
	situationSource{},
	oldFailureSource{},
	followUpSource{},
	newRoundSource{},
}

// orderedSources asks its sources in order.
type orderedSources []roundSource

func (all orderedSources) next(p *planner) (round, bool) {
	for _, s := range all {
		p.resetChoiceState()
		if r, ok := s.next(p); ok {
			return r, true
		}
	}
	return round{}, false
}
