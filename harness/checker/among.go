package checker

import (
	"context"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/optional"
)

var (
	_ optional.Wrapper         = planAwareFilteredChecker{}
	_ optional.Wrapper         = filteredChecker{}
	_ optional.IndexSharer     = filteredChecker{}
	_ optional.WorkloadChecker = filteredChecker{}
)

// ForKeys restricts a checker to some of the keys, and renames it.
func ForKeys(name string, keys func(key string) bool, c harness.Checker) harness.Checker {
	return (&keyFilter{matches: keys}).wrap(name, c)
}

// ForWorkloadKeys applies [ForKeys] to the checkers of the workload with this name. It prefixes
// their names with name, and sets the [harness.Finding.Workload] of their findings.
func ForWorkloadKeys(name string, keys func(key string) bool, checkers ...harness.Checker) []harness.Checker {
	f, out := &keyFilter{matches: keys, workload: name}, make([]harness.Checker, len(checkers))
	for i, c := range checkers {
		out[i] = f.wrap(name+" "+c.Name(), c)
	}
	return out
}

// A keyFilter filters histories by key. It caches the last result, so that all its checkers get the
// same slice and can share an index.
type keyFilter struct {
	matches  func(string) bool
	workload string // whose keys match, if they are those of a workload

	mu       sync.Mutex // guards the fields below: the last history, and its filtered lines
	first    *harness.Op
	lines    int
	filtered []harness.Op
}

func (f *keyFilter) wrap(name string, c harness.Checker) harness.Checker {
	if _, ok := c.(harness.PlanAware); ok {
		return planAwareFilteredChecker{filteredChecker{c, name, f}}
	}
	return filteredChecker{c, name, f}
}

func (f *keyFilter) apply(h []harness.Op) []harness.Op {
	if len(h) == 0 {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.first != &h[0] || f.lines != len(h) {
		f.first, f.lines = &h[0], len(h)
		f.filtered = harness.Select(h, f.contains)
	}
	return f.filtered
}

func (f *keyFilter) contains(op *harness.Op) bool {
	key := op.KeyOrPrefix()
	return key == "" || f.matches(key)
}

type filteredChecker struct {
	harness.Checker
	name    string
	section *keyFilter
}

func (c filteredChecker) Name() string { return c.name }

// Workload serves [batch.NamedFinding].
func (c filteredChecker) Workload() string { return c.section.workload }

func (c filteredChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return c.CheckBatches(ctx, batch.Of(h))
}

func (c filteredChecker) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	if h.InMemory() {
		h = h.Map(c.section.apply)
	} else {
		h = h.Select(c.section.contains)
	}

	f := batch.Check(ctx, c.Checker, h)
	f.Checker, f.Workload = c.name, c.Workload()
	return f
}

// WithOwnIndex returns a copy of the checker that builds its own index; see [index.Share].
func (c filteredChecker) WithOwnIndex() harness.Checker {
	section := &keyFilter{matches: c.section.matches, workload: c.Workload()}
	return filteredChecker{withOwnIndex(c.Checker), c.name, section}
}

// planAwareFilteredChecker is the [ForKeys] wrapper for a checker that needs the run's plan.
type planAwareFilteredChecker struct{ filteredChecker }

func (a planAwareFilteredChecker) WithPlan(p harness.Plan) harness.Checker {
	a.Checker = a.Checker.(harness.PlanAware).WithPlan(p)
	return a.filteredChecker
}

// withOwnIndex makes a checker build its own index. Use it for a filtered history: no other checker
// would ask for that index, so it would never be released.
func withOwnIndex(c harness.Checker) harness.Checker {
	if member, ok := c.(optional.IndexSharer); ok {
		return member.WithOwnIndex()
	}
	return c
}

func (c filteredChecker) Rewrap(change func(harness.Checker) harness.Checker) harness.Checker {
	c.Checker = change(c.Checker)
	return c
}

func (a planAwareFilteredChecker) Rewrap(change func(harness.Checker) harness.Checker) harness.Checker {
	a.Checker = change(a.Checker)
	return a
}
