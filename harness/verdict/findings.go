package verdict

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/optional"
	"cartwheel/harness/verdict/answers"
	"cartwheel/harness/verdict/counterexample"
	"cartwheel/internal/ctxtime"
	"cartwheel/internal/interrupt"
	"cartwheel/internal/panics"
)

// PassPlanToCheckers passes the plan to the checkers that implement [harness.PlanAware].
func PassPlanToCheckers(checkers []harness.Checker, p harness.Plan) []harness.Checker {
	out := slices.Clone(checkers)
	for i, c := range out {
		if b, ok := c.(harness.PlanAware); ok {
			out[i] = b.WithPlan(p)
		}
	}
	return out
}

// NeedsWholeHistoryFunc returns a predicate for the checkers that need the whole history at once.
func NeedsWholeHistoryFunc(ctx context.Context) func(harness.Checker) bool {
	return func(c harness.Checker) bool {
		needs := true
		_ = panics.Catch(func() error { // the check reports a panic
			needs = batch.NeedsWholeHistory(ctx, c)
			return nil
		})
		return needs
	}
}

// linesPerBudget is for how many lines of a long history a checker gets its time limit once.
const linesPerBudget = 2_000_000

// runCheckers runs the checkers, two at a time. Each has its own time limit.
func runCheckers(
	ctx context.Context, checkers []harness.Checker, h *batch.History, budget time.Duration,
) []harness.Finding {
	if !h.InMemory() && slices.ContainsFunc(checkers, NeedsWholeHistoryFunc(ctx)) {
		// The history has to be loaded anyway, and checkers can then share their indexes.
		if lines, err := h.All(); err == nil {
			h = batch.Of(lines)
		}
	}
	budget = max(budget, budget*time.Duration(h.Len()/linesPerBudget))

	percents := make([]atomic.Int32, len(checkers))
	defer showCheckProgress(ctx, percents)()

	out := make([]harness.Finding, len(checkers))
	var group errgroup.Group
	group.SetLimit(2) // checkers use several cores themselves
	for i, c := range checkers {
		group.Go(func() error {
			advance := func(share float64) { percents[i].Store(max(percents[i].Load(), int32(100*share))) }
			out[i] = runChecker(ctx, c, h.WithProgress(advance), budget)
			advance(1)
			return nil
		})
	}
	_ = group.Wait() // errors are in the findings
	return out
}

// showCheckProgress reports the progress of the checkers until stop is called.
func showCheckProgress(ctx context.Context, percents []atomic.Int32) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var showing sync.WaitGroup
	showing.Go(func() {
		for began := time.Now(); len(percents) > 0 && ctxtime.Sleep(ctx, time.Second); {
			sum := 0
			for i := range percents {
				sum += int(percents[i].Load())
			}
			batch.Progressf(ctx, "checking: about %d%% done after %v",
				sum/len(percents), time.Since(began).Round(time.Second))
		}
	})
	return func() { cancel(); showing.Wait() }
}

// Limits of the search for small counterexamples. Only the first few anomalies of each kind get a
// counterexample, because people read only those.
const (
	minimizedPerKindMax = 2
	minimizeBudget      = 3 * time.Second
)

// minimizeCounterexamples minimizes the counterexamples of the first anomalies of each kind. It
// skips checkers that need the plan, because they also depend on faults, which a minimized history
// lacks.
func minimizeCounterexamples(ctx context.Context, c harness.Checker, h *batch.History, f *harness.Finding) {
	if _, ok := c.(harness.PlanAware); ok {
		return
	}
	if member, ok := c.(optional.IndexSharer); ok {
		c = member.WithOwnIndex()
	}
	if _, ok := c.(optional.MinimalExplainer); ok {
		return
	}

	lines := h.Excerpt(*f)
	ctx, cancel := context.WithTimeout(ctx, minimizeBudget)
	defer cancel()
	triedByKind := make(map[string]int)
	for i := range f.Anomalies {
		a := &f.Anomalies[i]
		if triedByKind[a.Kind]++; triedByKind[a.Kind] <= minimizedPerKindMax && f.Verdict == harness.Invalid {
			a.Core = counterexample.Of(ctx, c, lines, *f, *a)
		}
	}
}

// runChecker runs one checker. If the checker panics or exceeds its time limit, the result is
// Unknown, and other checkers are not affected.
func runChecker(ctx context.Context, c harness.Checker, h *batch.History, budget time.Duration) harness.Finding {
	ctx, cancel := context.WithTimeoutCause(ctx, budget,
		fmt.Errorf("its time of %v is over; 'cartwheel check --budget' gives it more", budget))
	defer cancel()

	unknown := func(summary string) harness.Finding {
		f := batch.NamedFinding(c)
		f.Verdict, f.Summary = harness.Unknown, summary
		return f
	}
	result := make(chan harness.Finding, 1)

	// Nothing waits for wg: a checker that ignores its time limit must not delay the verdict.
	var wg sync.WaitGroup
	wg.Go(func() {
		var f harness.Finding
		if err := panics.Catch(func() error {
			f = answers.Review(h, func(h *batch.History) harness.Finding {
				found := batch.Check(ctx, c, h)
				minimizeCounterexamples(ctx, c, h, &found)
				return found
			})
			return nil
		}); err != nil {
			f = unknown(fmt.Sprintf("the checker failed: %v", err))
		}
		if ctx.Err() != nil {
			f = doubt.IfUnknown(f, doubt.CheckLimit)
		}
		result <- f
	})

	late, release := interrupt.WithGracePeriod(ctx)
	defer release()

	select {
	case f := <-result:
		if f.Checker == "" {
			f.Checker = c.Name()
		}
		return f
	case <-late.Done():
		f := unknown(fmt.Sprintf("the checker did not return within its budget of %v", budget))
		if !errors.Is(ctx.Err(), context.DeadlineExceeded) {
			f.Summary = "the check was cut short: " + context.Cause(ctx).Error()
		}
		return doubt.IfUnknown(f, doubt.CheckLimit)
	}
}

// withOtherKeyFirst moves the first finding that begins with a value of another key to the front,
// where it gives the headline. Such values explain what the other checkers have found.
func withOtherKeyFirst(findings []harness.Finding) []harness.Finding {
	i := slices.IndexFunc(findings, func(f harness.Finding) bool {
		return f.Verdict == harness.Invalid && len(f.Anomalies) > 0 && f.Anomalies[0].Cause == cause.OtherKey
	})
	if i < 0 {
		return findings
	}
	return slices.Concat(findings[i:i+1], findings[:i], findings[i+1:])
}
