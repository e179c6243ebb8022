package realnodes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/cluster/sim/seeds"
	"cartwheel/harness/hunt"
	"cartwheel/harness/runner"
	"cartwheel/harness/suite"
)

// abortsMax is the number of consecutive aborted runs after which the hunt stops.
const abortsMax = 3

// An attempt is one run of a round.
type attempt struct {
	harness.Result
	err                 error
	earlier             []uint64 // the seeds that its cluster had run
	took                time.Duration
	interrupted         bool // by the budget or by [Hunt.fail]
	cut                 bool // interrupted before it had a verdict
	serving, overloaded bool // see [observer]
}

// attempt runs a round on a cluster. It takes back what the store or the cluster refuses.
func (h *Hunt) attempt(ctx, budget context.Context, r *round) (a attempt) {
	began, seen := time.Now(), new(observer)
	running, stop := untilServing(ctx, budget, seen)
	defer stop()
	h.running.Store(seen, stop)
	c, err := h.clusters.take(running, *r, seen)
	a.earlier = slices.Clone(c.seeds)
	if err == nil {
		a.Result, err = c.Run(running, r.Knobs, inTime(budget, *r), suite.Hooks{Journal: seen})
	}
	h.running.Delete(seen)
	a.interrupted = running.Err() != nil
	supported := h.dropUnsupported(*r, a.Result, seen)
	dropped := supported.Workload != r.Workload
	if h.isNew(a.Result) && !dropped { // before the cluster is stopped, which takes a while
		h.fail()
	}
	a.cut = a.interrupted && a.Verdict == harness.Unknown && !a.Thin
	a.err = errors.Join(err, h.clusters.release(running, c, *r, a.Result))
	a.took, a.serving, a.overloaded = time.Since(began), seen.serving(), seen.overloaded.Load()
	if errors.Is(a.err, runner.ErrNotCleanedUp) {
		a.cut = false
		return a
	}
	h.mu.Lock()
	again := h.planner.acceptable(supported, a.err)
	h.mu.Unlock()
	if !dropped && again.Flags == r.Flags && again.Nemesis == r.Nemesis &&
		shapeOf(again) == shapeOf(*r) {
		return a
	}
	if errors.Is(a.err, harness.ErrValueSize) {
		h.Say("  the store refuses values of %d bytes, so the hunt keeps to smaller ones",
			r.valueBytes())
	} else if !dropped {
		h.Say("  seed %d runs with less than was drawn: %v", r.Seed, a.err)
	}
	_ = discard(a.Dir) // a folder that stays does no harm
	*r = again
	return h.attempt(ctx, budget, r)
}

// repeatIfSpoiled repeats a round more gently if that may give it a verdict. It returns the attempt
// that counts, and what the user should know of the other.
func (h *Hunt) repeatIfSpoiled(ctx, budget context.Context, r *round, a attempt,
) (attempt, []string) {
	h.mu.Lock()
	gentle, cause := h.planner.gentler(*r, a)
	h.mu.Unlock()
	if cause == "" || h.FailFast && h.failed.Load() {
		return a, nil
	}
	limit := fmt.Sprintf("seed %d had no verdict, with %s: %s (%s)", r.Seed, cause, a.Reasons[0],
		h.relative(a.Dir))
	if slices.ContainsFunc(a.Faults, unfinished) { // only a whole repeat shows that it can finish
		budget = ctx
	}
	again := attempt{cut: true}
	if budget.Err() == nil {
		h.Say("  %s; repeating it more gently", limit)
		again = h.attempt(ctx, budget, &gentle)
	}
	if again.cut && !a.serving { // nothing shows that the store does not hang
		_ = discard(again.Dir) // a folder that stays does no harm
		return a, nil
	}
	gentle.Seed = r.Seed
	*r = gentle
	return again, []string{limit}
}

// run runs one round. An aborted run counts as unknown: on real nodes it does not prove a bug.
func (h *Hunt) run(ctx context.Context, r round, done func(seeds.Outcome)) error {
	limited, cancel := h.inBudget(ctx)
	defer cancel()
	budget := limited
	if first, _ := h.part.Plan.Share(h.Part); r.Seed == first {
		h.warnOfOverrun(r)
		r.Round, budget = inTime(limited, r), ctx
	}
	a := h.attempt(ctx, budget, &r)
	h.noteLength(a.took)
	a, limits := h.repeatIfSpoiled(ctx, limited, &r, a)
	if ctx.Err() != nil || a.Dir == "" && !refused(a.err) && !a.cut {
		return errors.Join(context.Cause(ctx), a.err, discard(a.Dir))
	}
	h.mu.Lock()
	h.planner.noteResult(r, a.Result)
	ended := h.took + time.Since(h.counted)
	h.mu.Unlock()
	f, err := h.finding(r, a)
	f.Limits, f.After = limits, ended
	out := seeds.Outcome{Seed: r.Seed, End: seeds.Passed}
	if a.Verdict == harness.Invalid {
		if errors.Is(err, runner.ErrNotCleanedUp) {
			cancel() // no experiments on these nodes
		}
		out.End, err = seeds.Failed, errors.Join(err, h.nameFailures(limited, r, a.Result, &f))
		f.Failures = append(f.Failures,
			undecided(a, hunt.Example{Seed: r.Seed, Repeat: f.Repeat, Run: f.Run})...)
	}
	if (f.Known || a.cut) && !errors.Is(err, runner.ErrNotCleanedUp) {
		err = nil // no reason to stop the hunt
	}
	out.Report.Data, _ = json.Marshal(f) // strings and numbers always marshal
	out.Took = h.count()
	done(out)
	return h.mustStop(err)
}

// finding summarizes and prints an attempt. It removes the folder if nobody needs it.
func (h *Hunt) finding(r round, a attempt) (hunt.Finding, error) {
	f, word, err := hunt.RunFinding(a.Result), a.Word(), a.err
	switch {
	case a.cut && !h.overdue(r, a.took):
		f, word, err = hunt.Finding{Cut: true}, "cut off", discard(a.Dir)
	case a.Verdict == harness.Valid:
		err = errors.Join(err, discard(a.Dir))
	default:
		f.Run = h.relative(a.Dir)
		if len(a.earlier) > 0 {
			f.Reasons = append(slices.Clone(f.Reasons), fmt.Sprintf("its nodes had run %s before: %v",
				story.Count(len(a.earlier), "seed", "seeds"), a.earlier))
		}
	}
	if a.Thin {
		word += " (no anomaly, but a fault had no effect or a required event did not occur)"
	}
	faults, aimed := story.Count(f.Faults, "fault", "faults"), 0
	for _, fault := range a.Faults {
		if fault.Evidence.TriggeredBy != "" && fault.Evidence.Proven() && !f.Cut {
			aimed++
		}
	}
	if aimed > 0 {
		faults += fmt.Sprintf(", %d of them during a change, hook or event", aimed)
	}
	h.Say("  seed %d, %s: %s in %v, %s", r.Seed, r.describe(cmp.Or(a.Plan.Suite, "no run")), word,
		a.took.Round(time.Second), faults)
	return f, err
}

// mustStop returns an error if the hunt cannot go on after a run with this error.
func (h *Hunt) mustStop(err error) error {
	if errors.Is(err, runner.ErrNotCleanedUp) { // the user must repair the nodes first
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.aborts++
	if err == nil {
		h.aborts = 0
	} else if h.aborts >= abortsMax {
		return fmt.Errorf("%d runs in a row were aborted; the same command resumes the hunt. "+
			"The last error: %w", abortsMax, err)
	}
	return nil
}
