package realnodes

import (
	"fmt"
	"maps"
	"slices"

	"cartwheel/internal/engine"
	"cartwheel/internal/search/repro"
)

const (
	callsMin = 8 // that must fail before a function is tried on the baseline
	// A function is broken if the difference between the builds has at most this chance.
	brokenChance = 0.005
)

// A callCount says how often the clients of a run have called a function, such as delete.
type callCount struct {
	Calls int `json:"calls"`
	OK    int `json:"ok"`
}

// worksUnlike reports whether these calls have succeeded too often for chance to explain why all
// calls of another run have failed.
func (c callCount) worksUnlike(failed int) bool {
	return repro.ByChance(failed, failed, c.Calls-c.OK, c.Calls) <= brokenChance
}

// brokenFunctions is the source of the rounds that try a function on the baseline, after all its
// calls have failed on the current build. A refused call violates no consistency model, so a change
// that breaks every delete would otherwise pass.
type brokenFunctions struct{}

func (brokenFunctions) next(p *planner) (round, bool) {
	if p.comparison == nil || p.comparison.identical || p.failedFast() {
		return round{}, false
	}
	for i, e := range p.log {
		if e.Round.OnBaseline {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(e.Calls)) {
			tried := func(r *round) bool { return r.About == name }
			if e.Calls[name].Calls >= callsMin && !p.hasWorked(name) &&
				!slices.ContainsFunc(p.rounds(forBrokenFunction), tried) {
				r := round{Test: e.Round.Test, Purpose: forBrokenFunction, About: name}
				r.OnBaseline, r.Answers = true, i
				return r, true
			}
		}
	}
	return round{}, false
}

// hasWorked reports whether a function has succeeded on the current build.
func (p *planner) hasWorked(function string) bool {
	return slices.ContainsFunc(p.log, func(e *entry) bool {
		return !e.Round.OnBaseline && e.Calls[function].OK > 0
	})
}

// judgeFunctions records the calls of a run, unless a fault, a crash or a hang may explain their
// errors. If only the baseline supports a function, the hunt cannot pass.
func (p *planner) judgeFunctions(e *entry, a *attempt) {
	r := e.Round
	if r.OnBaseline || r.Nemesis == engine.NoNemesis && r.Form != largeValues && !a.interrupted &&
		!nodesFailed(a.Result) && !a.seen.timedOut.Load() {
		e.Calls = a.seen.callCounts()
	}
	if r.Purpose != forBrokenFunction {
		return
	}
	now, old := p.log[r.Answers].Calls[r.About], e.Calls[r.About]
	if old.worksUnlike(now.Calls) {
		e.Problem = fmt.Sprintf("%s no longer works: all %d calls failed in a run without faults, "+
			"but %d of %d succeeded on the old build", r.About, now.Calls, old.OK, old.Calls)
	}
}
