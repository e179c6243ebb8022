package index

import (
	"context"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
)

// Collect begins a collection under the terms of the check that looks.
func (x *Index) Collect(kinds ...string) *finding.Collector {
	c := finding.Collect(x.Terms, kinds...)
	c.Mute = x.Lines == nil
	return c
}

// A Checker judges a history by its index.
type Checker struct {
	name   string
	terms  finding.Terms
	source func(context.Context, []harness.Op) (*Index, error)
	judge  func(context.Context, *Index) harness.Finding
}

// Name is the checker's name in the table.
func (c *Checker) Name() string { return c.name }

// Check builds the index, or takes a shared one, and judges it.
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

// Under returns the checker holding a store to terms.
func (c *Checker) Under(t finding.Terms) harness.Checker {
	held := *c
	held.terms = t
	return &held
}

// NewChecker makes a checker of a function that judges an index.
func NewChecker(name string, judge func(context.Context, *Index) harness.Finding) harness.Checker {
	return &Checker{name: name, source: Build, judge: judge}
}
