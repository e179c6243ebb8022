package index

import (
	"context"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/history/batch"
)

// Collect returns a new collector that uses the terms of the current checker.
func (x *Index) Collect(kinds ...string) *finding.Collector {
	return finding.Collect(x.Terms, kinds...)
}

// A Checker checks a history through its index.
type Checker struct {
	name       string
	terms      finding.Terms
	buildIndex func(context.Context, []harness.Op) (*Index, error)
	checkIndex func(context.Context, *Index) harness.Finding

	searchMemory int64
	takesBatches bool // see [NewKeyChecker]
	acrossKeys   []string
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
	x, err := c.buildIndex(ctx, h)
	if err != nil {
		return finding.Unknown("the history was not checked: %v", err)
	}
	view := x.withTerms(c.terms)
	view.SearchMemory = c.searchMemory
	f := c.checkIndex(ctx, &view)
	if ctx.Err() != nil && f.Verdict != harness.Invalid {
		return finding.Unknown("the check was cut short: %v", context.Cause(ctx))
	}
	return f
}

// CheckBatches checks a history that may not fit into memory.
func (c *Checker) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	forbidden := func(kind string) bool { return c.terms.Forbids == nil || c.terms.Forbids(kind) }
	if h.InMemory() || !c.takesBatches || slices.ContainsFunc(c.acrossKeys, forbidden) {
		return batch.Check(ctx, batch.NewWholeChecker(c.name, c.check), h)
	}
	return batch.NewChecker(c.name, c.checkEachBatch).CheckBatches(ctx, h)
}

func (c *Checker) checkEachBatch(ctx context.Context, h *batch.History) harness.Finding {
	x, err := Build(ctx, h.Shared())
	if err != nil {
		return finding.Unknown("the history was not checked: %v", err)
	}

	x.Terms, x.SearchMemory = c.terms, c.searchMemory
	x.batches = func(yield func(*Index) bool) {
		for lines := range h.Batches() {
			var part *Index
			if part, err = Build(ctx, lines); err != nil || !yield(new(part.withTerms(c.terms))) {
				return
			}
		}
	}

	f := c.checkIndex(ctx, x)
	if err != nil && ctx.Err() == nil {
		return finding.Unknown("the history was not checked: %v", err)
	}
	return f
}

// Under returns a copy of the checker that enforces the given terms.
func (c *Checker) Under(t finding.Terms) harness.Checker {
	held := *c
	held.terms = t
	return &held
}

// WithSearchMemory returns a copy of the checker whose index has this [Index.SearchMemory].
func (c *Checker) WithSearchMemory(bytes int64) harness.Checker {
	limited := *c
	limited.searchMemory = bytes
	return &limited
}

// NewChecker turns a function that checks an index into a checker.
func NewChecker(name string, check func(context.Context, *Index) harness.Finding) harness.Checker {
	return &Checker{name: name, buildIndex: Build, checkIndex: check}
}

// NewKeyChecker is [NewChecker] for a function that needs only one key at a time, and so little
// memory. It must get keys from [Index.AllKeys] or [Index.Batches], because the index of a long
// history has only its faults.
//
// acrossKeys names the kinds of anomalies that may involve several keys. If one of them is
// forbidden, the checker needs the whole history. Otherwise they are measured within each batch.
func NewKeyChecker(
	name string, check func(context.Context, *Index) harness.Finding, acrossKeys ...string,
) harness.Checker {
	return &Checker{name: name, buildIndex: Build, checkIndex: check, takesBatches: true, acrossKeys: acrossKeys}
}
