package repro

import (
	"context"
	"errors"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/internal/search/failure"
)

// isolateTries is how often each kind of fault is tried alone while none shows the failure.
const isolateTries = 3

// A Named failure has a run that shows it under the faults of its name.
type Named struct {
	Name   string
	Result harness.Result
	Unsure bool // experiments were missing, so it may need fewer kinds of fault
}

// Isolate names symptoms of a failed run, by replaying it without faults and with some kinds of
// them. A symptom that several kinds cause independently gets several names. The names are valid
// even with an error, which is [runner.ErrNotCleanedUp].
func (run Runner) Isolate(ctx context.Context, r Run, failed harness.Result, symptoms []string,
) (names []Named, err error) {
	e := experiments{run: run, of: r, done: map[string][]harness.Result{}}
	for _, symptom := range symptoms {
		names = append(names, e.name(ctx, symptom, failed)...)
	}
	for _, results := range e.done {
		for _, res := range results {
			if !slices.ContainsFunc(names, func(n Named) bool { return n.Result.Dir == res.Dir }) {
				Discard(res)
			}
		}
	}
	return names, e.err
}

// experiments are the replays of one run, which all its symptoms share.
type experiments struct {
	run    Runner
	of     Run
	done   map[string][]harness.Result // by kinds of fault
	unsure bool                        // one for the present symptom was inconclusive
	err    error
}

func (e *experiments) name(ctx context.Context, symptom string, failed harness.Result) []Named {
	kinds := failure.Under(failed)
	whole := Named{Name: failure.Name(symptom, kinds), Result: failed}
	if len(kinds) == 0 {
		return []Named{whole}
	}
	e.unsure = false
	if n, ok := e.shows(ctx, symptom, nil, 1); ok {
		return []Named{n}
	}
	var names []Named
	var rest []string
	for try := 1; try <= isolateTries && names == nil && len(kinds) > 1; try++ {
		rest = nil
		for _, kind := range kinds {
			if n, ok := e.shows(ctx, symptom, []string{kind}, try); ok {
				names = append(names, n)
			} else {
				rest = append(rest, kind)
			}
		}
	}
	if names != nil { // the other kinds may have a bug of their own
		n, ok := e.shows(ctx, symptom, rest, 1)
		switch {
		case ok:
			whole, kinds = n, rest
		case !e.unsure:
			return names
		}
	}
	for i := len(kinds) - 1; i >= 0 && len(kinds) > 2 && !e.unsure; i-- {
		fewer := slices.Delete(slices.Clone(kinds), i, i+1)
		if n, ok := e.shows(ctx, symptom, fewer, 1); ok {
			whole, kinds = n, fewer
		}
	}
	if len(kinds) > 1 { // a rare failure would have missed every experiment
		_, again := e.shows(ctx, symptom, kinds, 1)
		e.unsure = e.unsure || !again
	}
	whole.Unsure = e.unsure
	return append(names, whole)
}

// shows reports whether the symptom occurs in so many conclusive runs with some kinds of fault.
func (e *experiments) shows(ctx context.Context, symptom string, kinds []string, tries int,
) (Named, bool) {
	key, name := strings.Join(kinds, ","), failure.Name(symptom, kinds)
	for i, missed := 0, 0; missed < tries || i < len(e.done[key]); i++ {
		if i == len(e.done[key]) {
			if ctx.Err() != nil || e.err != nil || i-missed >= unknownMax {
				e.unsure = true
				break
			}
			res, err := e.run(ctx, Case{Failure: name, Run: e.of.Only(kinds)})
			if errors.Is(err, runner.ErrNotCleanedUp) {
				e.err = err
			}
			e.done[key] = append(e.done[key], res)
		}
		res := e.done[key][i]
		if _, ok := failure.Find(res, symptom); ok {
			return Named{Name: name, Result: res}, true
		}
		if tested(res) {
			missed++
		}
	}
	return Named{}, false
}
