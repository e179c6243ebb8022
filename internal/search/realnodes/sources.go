package realnodes

import "time"

// A source proposes rounds. It must depend only on what the planner knows, because the hunt may ask
// without starting the round, and may be resumed by another process.
type source interface {
	next(p *planner) (r round, ok bool)
}

// sources is the order of a hunt: a source gets its turn only if all before it have no round.
var sources = firstOf{
	repeats{},
	trialStarts{},
	replays{onlyLikely: true},
	controls{before: searches},
	searches,
	replays{},
	shrinking{},
}

// searches are the sources whose rounds each use up a seed.
var searches = firstOf{
	oldFailures{limit: time.Minute},
	untriedKinds{},
	oldFailures{},
	leads{},
	draws{},
}

// firstOf asks its sources in order.
type firstOf []source

func (all firstOf) next(p *planner) (round, bool) {
	for _, s := range all {
		p.beginChoice()
		if r, ok := s.next(p); ok {
			return r, true
		}
	}
	return round{}, false
}
