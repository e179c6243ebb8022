package realnodes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/cluster/sim/seeds"
	"cartwheel/harness/runner"
	"cartwheel/harness/suite"
	"cartwheel/internal/engine"
	"cartwheel/internal/search/hunt"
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
	failures            []hunt.Group
	seen                *observer
	record              hunt.Record
}

// attempt runs a round on a cluster. It takes back what the store or the cluster refuses.
func (h *Hunt) attempt(ctx, budget context.Context, r *round) (a attempt) {
	began, seen := time.Now(), newObserver(*r)
	a.seen = seen
	running, stop := untilServing(ctx, budget, seen)
	defer stop()
	h.running.Store(seen, stop)
	c, err := h.clusters.take(running, *r, seen)
	a.earlier = slices.Clone(c.seeds)
	if err == nil {
		hooks := suite.Hooks{Journal: seen, Progress: func(p runner.Progress) {
			h.announce(r.Seed, p)
			// The rest of the run could show that the violation is a known failure.
			if p.Violation != nil && len(h.known.Failures) == 0 {
				time.AfterFunc(p.Remaining+h.afterViolation(), stop)
			}
			if p.Waits >= worthOverlapping {
				seen.waiting.Store(true)
			}
		}}
		a.Result, err = c.Run(running, r.Knobs, h.inTime(budget, *r), hooks)
	}
	h.running.Delete(seen)
	a.interrupted = running.Err() != nil
	if seen.timedOut.Load() && err == nil {
		a.Result = h.withKnownHang(a.Result)
	}
	supported := h.dropUnsupported(*r, a.Result, seen)
	dropped := supported.Workload != r.Workload
	if a.Verdict == harness.Invalid && !dropped { // first, because stopping nodes takes a while
		h.judge(*r, &a, c.kinds)
	}
	a.cut = a.interrupted && a.Verdict == harness.Unknown && !a.Thin
	a.err = errors.Join(err, h.clusters.release(running, c, *r, a.Result))
	a.took, a.serving, a.overloaded = time.Since(began), seen.serving(), seen.overloaded.Load()
	a.record = seen.record()
	if errors.Is(a.err, runner.ErrNotCleanedUp) {
		a.cut = false
		return a
	}
	h.mu.Lock()
	again := h.planner.acceptable(supported, a.err)
	h.mu.Unlock()
	if len(a.failures) > 0 || !dropped && again.Flags == r.Flags && again.Nemesis == r.Nemesis &&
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
	if slices.ContainsFunc(a.failures, h.isNew) {
		return a, h.unfinishedFaults(r.Seed, a)
	}
	h.mu.Lock()
	gentle, cause := h.planner.gentler(*r, a)
	h.mu.Unlock()
	if cause == "" || h.FailFast && h.failed.Load() {
		return a, nil
	}
	limit := fmt.Sprintf("seed %d had no verdict, with %s: %s (%s)", r.Seed, cause, a.doubts()[0],
		h.relative(a.Dir))
	if slices.ContainsFunc(a.Faults, unfinished) { // only a whole repeat shows that it can finish
		budget = ctx
	}
	again := attempt{cut: true}
	if budget.Err() == nil {
		h.Say("  %s; repeating it more gently", limit)
		again = h.attempt(ctx, budget, &gentle)
	}
	if again.cut { // nothing has shown that the store is not to blame
		_ = discard(again.Dir) // a folder that stays does no harm
		return a, nil
	}
	gentle.Seed = r.Seed
	*r = gentle
	again.failures = append(a.failures, again.failures...)
	again.record.Spent["runs that were repeated"] = a.took
	return again, []string{limit}
}

// unfinishedFaults describes the changes and hooks that the store has not finished in a failed run.
// They may be a bug of their own.
func (h *Hunt) unfinishedFaults(seed uint64, a attempt) (limits []string) {
	for _, f := range a.Faults {
		if unfinished(f) && !a.interrupted {
			limits = append(limits, fmt.Sprintf("seed %d also did not finish %v: %s (%s)", seed,
				fault{f.Fault.Kind, f.Fault.Name}, strings.Join(f.Evidence.Problems, "; "),
				h.relative(a.Dir)))
		}
	}
	return limits
}

// run runs one round. An aborted run counts as unknown: on real nodes it does not prove a bug.
func (h *Hunt) run(ctx context.Context, r round, done func(seeds.Outcome)) error {
	limited, cancel := h.inBudget(ctx)
	defer cancel()
	control, ends := h.control(ctx, limited, &r)
	if ends {
		r.Nemesis = engine.NoNemesis
		return h.conclude(ctx, r, control, nil, done)
	}
	budget := limited
	if first, _ := h.part.Plan.Share(h.Part); r.Seed == first {
		h.warnOfOverrun(r)
		r.Round, budget = h.inTime(limited, r), ctx
	}
	a := h.attempt(ctx, budget, &r)
	h.noteLength(a)
	a, limits := h.repeatIfSpoiled(ctx, limited, &r, a)
	a.failures = append(control.failures, a.failures...)
	if control.took > 0 {
		a.record.Spent["control runs"] = control.took
	}
	return h.conclude(ctx, r, a, limits, done)
}

// conclude passes the outcome of a round to done. A new failure always counts, even if the hunt was
// interrupted or has met an error since.
func (h *Hunt) conclude(ctx context.Context, r round, a attempt, limits []string,
	done func(seeds.Outcome),
) error {
	fatal := context.Cause(ctx)
	if fatal != nil || a.Dir == "" && !refused(a.err) && !a.cut {
		fatal = errors.Join(fatal, a.err)
	}
	isNew := slices.ContainsFunc(a.failures, h.isNew)
	if fatal != nil && !isNew {
		return errors.Join(fatal, discard(a.Dir))
	}
	h.mu.Lock()
	if !a.cut {
		h.planner.noteResult(r, a.Result)
	}
	h.planner.noteNodeFailures(r, a)
	a.record.Leads = h.planner.noteLeads(r, a.Result)
	ended := h.took + time.Since(h.counted)
	h.mu.Unlock()
	f, err := h.finding(r, a)
	f.Limits, f.After = limits, ended
	f.Record = h.recordOf(r, a)
	out := seeds.Outcome{Seed: r.Seed, End: seeds.Passed}
	if len(a.failures) > 0 && (isNew || !f.Cut) {
		out.End = seeds.Failed
		f.Cut, f.Known = false, !isNew
		f.Failures = distinct(a.failures)
	}
	if doubts := a.doubts(); f.Known && len(doubts) > 0 {
		f.Failures = append(f.Failures, hunt.Group{
			Kind:  hunt.Kind{End: string(harness.Unknown), What: "undecided beside a known failure"},
			First: h.example(r, a), Says: strings.Join(doubts, "; "),
		})
	}
	accepted := f.Known && a.Verdict == harness.Invalid
	if len(a.failures) > 0 && nodesFailed(a.Result) {
		f.Claims = preventedByFailure(f.Claims)
	}
	if (accepted || a.interrupted) && !errors.Is(err, runner.ErrNotCleanedUp) {
		err = nil // no reason to stop the hunt
	}
	out.Report.Data, _ = json.Marshal(f) // strings and numbers always marshal
	out.Took = h.count()
	done(out)
	return cmp.Or(fatal, h.mustStop(err))
}

// recordOf returns what an attempt has covered. One without a verdict has only cost time.
func (h *Hunt) recordOf(r round, a attempt) hunt.Record {
	record := a.record
	for i := range record.Leads {
		record.Leads[i].Run = h.relative(a.Dir)
	}
	if a.Verdict == harness.Unknown && !a.Thin {
		return record
	}
	record.Covered = covered(h.combinations, r, a)
	if r.follows != "" {
		record.Followed = []string{r.follows}
	}
	return record
}

// distinct returns the first failure of each name.
func distinct(failures []hunt.Group) (all []hunt.Group) {
	for _, f := range failures {
		if !slices.ContainsFunc(all, func(g hunt.Group) bool { return g.Name == f.Name }) {
			all = append(all, f)
		}
	}
	return all
}

// finding summarizes and prints an attempt. It removes the folder if nobody needs it.
func (h *Hunt) finding(r round, a attempt) (hunt.Finding, error) {
	f, word, err := hunt.RunFinding(a.Result), a.Word(), a.err
	switch {
	case a.cut && !h.overdue(r, a.took):
		f, word, err = hunt.Finding{Cut: true}, "cut off", a.discardUnlessLead()
	case a.Verdict == harness.Valid:
		err = errors.Join(err, a.discardUnlessLead())
	default:
		f.Run = h.relative(a.Dir)
		if len(a.earlier) > 0 {
			f.Reasons = append(slices.Clone(f.Reasons), fmt.Sprintf("its nodes had run %s before: %v",
				story.Count(len(a.earlier), "seed", "seeds"), a.earlier))
		}
	}
	f.Claims = append(f.Claims, h.missedWorkloads(a.Plan.Terms)...)
	if a.Thin {
		word += " (no anomaly, but " + a.Reasons[0] + ")"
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

// discardUnlessLead removes the attempt's folder, unless it has the evidence of a new lead.
func (a attempt) discardUnlessLead() error {
	if len(a.record.Leads) > 0 {
		return nil
	}
	return discard(a.Dir)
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
