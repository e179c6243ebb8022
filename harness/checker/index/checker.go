package index

import (
	"context"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
)

// Collect returns a new collector that uses the terms of the current checker.
func (x *Index) Collect(kinds ...string) *finding.Collector {
	c := finding.Collect(x.Terms, kinds...)
	c.Mute = x.Lines == nil
	return c
}

// A Checker checks a history through its index.
type Checker struct {
	name   string
	terms  finding.Terms
	source func(context.Context, []harness.Op) (*Index, error)
	judge  func(context.Context, *Index) harness.Finding
}

// Name returns the name under which the checker is registered.
func (c *Checker) Name() string { return c.name }

// Check builds the index, or reuses a shared one, and checks it.
func (c *Checker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	f := c.check(ctx, h)
	f.Checker = c.name
	return f
}

func (c *Checker) check(ctx context.Context, h []harness.Op) harness.Finding {
	x, err := c.source(ctx, h)
	if err != nil {
		return finding.Unknown("the history was not checked: %v", err)
	}
	view := x.under(c.terms)
	f := c.judge(ctx, &view)
	if ctx.Err() != nil && f.Verdict != harness.Invalid {
		return finding.Unknown("the check was cut short: %v", context.Cause(ctx))
	}
	return f
}

// Under returns a copy of the checker that enforces the given terms.
func (c *Checker) Under(t finding.Terms) harness.Checker {
	held := *c
	held.terms = t
	return &held
}

// NewChecker turns a function that checks an index into a checker.
func NewChecker(name string, judge func(context.Context, *Index) harness.Finding) harness.Checker {
	return &Checker{name: name, source: Build, judge: judge}
}
