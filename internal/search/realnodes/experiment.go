package realnodes

import (
	"context"
	"errors"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/repro"
	"cartwheel/nemesis/schedule"
)

const (
	idleMax  = 2 * time.Second // between the faults of a condensed run
	turnsMax = 3
)

// condensed returns a run from which kinds of fault were removed, without the time of their turns.
// Short turns are repeated, so that an experiment is likelier to show a failure than its round was.
func condensed(r repro.Run) repro.Run {
	var faults []harness.Fault
	var end time.Duration
	for range turnsMax {
		shift := end
		for _, f := range r.Faults {
			shift = min(shift, end+idleMax-f.Start)
			f.Start, f.Stop = f.Start+shift, f.Stop+shift
			faults, end = append(faults, f), max(end, f.Stop)
		}
		if !r.Repeatable() || end > roundTime*2/3 {
			break
		}
	}
	r.Faults, r.Test.Time = schedule.Merge(faults), max(end+idleMax, min(r.Test.Time, roundTime))
	return r
}

// isolate names symptoms by experiment. For those that no known failure has, it first tries the
// kinds of fault that were active at the anomaly, which saves a run for each other kind.
func (h *Hunt) isolate(ctx context.Context, replay repro.Runner, run repro.Run, res harness.Result,
	symptoms []string,
) (names []repro.Named, err error) {
	if len(symptoms) == 0 {
		return nil, nil
	}
	first, _ := failure.Find(res, symptoms[0])
	kinds := failure.Kinds(slices.DeleteFunc(slices.Clone(run.Faults), func(f harness.Fault) bool {
		return !slices.Contains(first.Faults, f.ID)
	}))
	if len(kinds) == 0 || len(kinds) >= len(failure.Under(res)) || ctx.Err() != nil ||
		slices.ContainsFunc(symptoms, h.known.Mentions) {
		return replay.Isolate(ctx, run, res, symptoms)
	}
	fewer := run.Only(kinds)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	check := func(failed error) {
		if errors.Is(failed, runner.ErrNotCleanedUp) {
			err = failed
			cancel() // no further experiments on these nodes
		}
	}
	again, failed := replay(ctx, repro.Case{Failure: failure.Name(symptoms[0], kinds), Run: fewer})
	check(failed)
	var shown, missed []string
	for _, symptom := range symptoms {
		if _, ok := failure.Find(again, symptom); ok {
			shown = append(shown, symptom)
		} else {
			missed = append(missed, symptom)
		}
	}
	if len(shown) == 0 {
		repro.Discard(again)
	}
	names, failed = replay.Isolate(ctx, fewer, again, shown)
	check(failed)
	others, failed := replay.Isolate(ctx, run, res, missed)
	check(failed)
	return append(names, others...), err
}
