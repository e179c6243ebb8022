package register

import (
	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/optional"
)

// Limits are the resources that a command grants to the search on each key. See [Budget].
type Limits struct {
	Memory   int64 // in bytes; 0: the default
	Searcher Searcher
}

// Apply returns copies of the checkers whose searches have these limits, also inside an
// [optional.Wrapper]. Other checkers are returned unchanged.
func (l Limits) Apply(checkers []harness.Checker) []harness.Checker {
	out := make([]harness.Checker, len(checkers))
	for i, c := range checkers {
		out[i] = l.applyTo(c)
	}
	return out
}

func (l Limits) applyTo(c harness.Checker) harness.Checker {
	limit := func(b Budget) Budget {
		b.Memory, b.Searcher = l.Memory, l.Searcher
		return b.withDefaults()
	}

	switch c := c.(type) {
	case linearizabilityChecker:
		c.budget = limit(c.budget)
		return c
	case casChecker:
		c.budget = limit(c.budget)
		return c
	case *index.Checker: // such as Staleness
		return c.WithSearchMemory(l.Memory)
	case optional.Wrapper:
		return c.Rewrap(l.applyTo)
	}
	return c
}
