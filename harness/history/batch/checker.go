package batch

import (
	"context"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/optional"
)

// A Checker can check a history that is not in memory. Its verdict, counts and claims must not
// depend on how the keys are divided into batches. Its choice of examples may.
//
// A wrapper that embeds a [harness.Checker] does not inherit CheckBatches, and so gets the whole
// history until it implements the method itself.
type Checker interface {
	harness.Checker
	CheckBatches(ctx context.Context, h *History) harness.Finding
}

// Check runs any checker on a history. The finding is unknown if the checker needs the whole
// history, and that does not fit into memory.
func Check(ctx context.Context, c harness.Checker, h *History) harness.Finding {
	if batched, ok := c.(Checker); ok {
		return batched.CheckBatches(ctx, h)
	}

	lines, err := h.All()
	if err != nil {
		return harness.Finding{
			Checker: c.Name(), Verdict: harness.Unknown, Doubt: doubt.CheckLimit, Summary: err.Error(),
		}
	}
	return c.Check(ctx, lines)
}

// NeedsWholeHistory reports whether a checker, or one that it wraps, asks for the whole history. It
// finds out by checking an empty history that cannot be loaded, so it never runs a user's checker.
func NeedsWholeHistory(ctx context.Context, c harness.Checker) (asked bool) {
	empty := &spilledHistory{file: new(tempFile), loadAll: func() ([]harness.Op, error) {
		asked = true
		return nil, ErrTooLarge
	}}
	Check(ctx, c, &History{spilled: empty})
	return asked
}

// NewChecker turns a function into a [Checker]. If the context ends during a check, the finding is
// unknown unless the function has already found a violation.
func NewChecker(name string, check func(context.Context, *History) harness.Finding) Checker {
	return funcChecker{name, check}
}

// NewWholeChecker is [NewChecker] for a function that needs all lines of a history at once.
func NewWholeChecker(name string, check func(context.Context, []harness.Op) harness.Finding) harness.Checker {
	return NewChecker(name, func(ctx context.Context, h *History) harness.Finding {
		lines, err := h.All()
		if err != nil {
			return finding.Unknown("%v", err)
		}
		return check(ctx, lines)
	})
}

// Renamed returns a checker under another name.
func Renamed(name string, c harness.Checker) Checker {
	return NewChecker(name, func(ctx context.Context, h *History) harness.Finding { return Check(ctx, c, h) })
}

// Wrap returns a checker with the name of inner, whose function runs inner and may change its
// finding. The result is an [optional.Wrapper].
func Wrap(inner harness.Checker, check func(context.Context, harness.Checker, *History) harness.Finding) Checker {
	run := func(ctx context.Context, h *History) harness.Finding { return check(ctx, inner, h) }
	return wrapper{funcChecker{inner.Name(), run}, inner, check}
}

var _ optional.Wrapper = wrapper{}

type wrapper struct {
	funcChecker
	inner  harness.Checker
	around func(context.Context, harness.Checker, *History) harness.Finding
}

func (w wrapper) Rewrap(change func(harness.Checker) harness.Checker) harness.Checker {
	return Wrap(change(w.inner), w.around)
}

type funcChecker struct {
	name  string
	check func(context.Context, *History) harness.Finding
}

func (c funcChecker) Name() string { return c.name }

func (c funcChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return c.CheckBatches(ctx, Of(h))
}

func (c funcChecker) CheckBatches(ctx context.Context, h *History) harness.Finding {
	f := c.check(ctx, h)
	if ctx.Err() != nil && f.Verdict != harness.Invalid {
		f = harness.Finding{
			Verdict: harness.Unknown,
			Doubt:   doubt.CheckLimit,
			Summary: "the check was cut short: " + context.Cause(ctx).Error(),
		}
	}

	f.Checker = c.name
	return f
}

// NamedFinding returns a finding that has only the name and the workload of a checker.
func NamedFinding(c harness.Checker) harness.Finding {
	f := harness.Finding{Checker: c.Name()}
	if limited, ok := c.(optional.WorkloadChecker); ok {
		f.Workload = limited.Workload()
	}
	return f
}
