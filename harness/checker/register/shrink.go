package register

import (
	"context"
	"math"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
	"cartwheel/internal/ddmin"
)

// beforeAll is earlier than every operation.
const beforeAll = time.Duration(math.MinInt64)

// A shrinker searches for a small non-linearizable subset of a key's operations. It may drop the
// operations invoked before some time; the register may then start with any value.
type shrinker struct {
	ctx   context.Context
	limit searchLimit
	ops   []casOp
	to    time.Duration // completion of the operation that the search could not get past
}

// A failingSubset is a non-linearizable subset of a key's operations, starting at time from. At
// that time the register may hold any value.
type failingSubset struct {
	ops  []int
	from time.Duration
}

// newShrinker returns the starting point for shrinking: all operations invoked before operation
// last completed.
func (k *casKeyHistory) newShrinker(ctx context.Context, last int, l searchLimit) (*shrinker, failingSubset) {
	s := &shrinker{ctx: ctx, limit: l, ops: k.ops, to: k.ops[last].Return}
	all := failingSubset{from: beforeAll}
	for i, o := range k.ops {
		if o.Call <= s.to {
			all.ops = append(all.ops, i)
		}
	}
	return s, all
}

// findFailingSuffix looks for a suffix of the operations that is non-linearizable from any initial
// value. It doubles the suffix's length until it finds one.
func (s *shrinker) findFailingSuffix(all failingSubset) (failingSubset, bool) {
	for n := 2; n < len(all.ops); n *= 2 {
		// Cut at an invocation, so that few operations span the cut.
		from := s.ops[all.ops[len(all.ops)-n]].Call
		if s.isNonLinearizable(all.ops, from) {
			return failingSubset{s.relevantSince(all.ops, from), from}, true
		}
	}
	return all, false
}

// shrinkBudgetMin is the minimum time allowed for shrinking. It nearly always takes a few
// milliseconds.
const shrinkBudgetMin = 100 * time.Millisecond

// shrink returns a small non-linearizable subset of the operations. It takes no longer than the
// original search did, or shrinkBudgetMin if that is more.
func (k *casKeyHistory) shrink(ctx context.Context) []int {
	s, all := k.newShrinker(ctx, k.stuckOp, searchLimit{
		until: time.Now().Add(max(k.took, shrinkBudgetMin)), memory: 256 << 20,
	})
	few := k.failingSubset
	if few.ops == nil {
		few, _ = s.findFailingSuffix(all)
	}
	few.ops = s.reduce(few.ops, few.from)
	return k.withNeededEarlierWrites(few.ops, all.ops, few.from)
}

// relevantSince returns those of the operations that are relevant from the given time on.
func (s *shrinker) relevantSince(subset []int, from time.Duration) []int {
	return slices.DeleteFunc(slices.Clone(subset), func(i int) bool {
		o := s.ops[i]
		return o.Return < from || o.readOnly() && (o.Call < from || o.Return > s.to)
	})
}

// isNonLinearizable reports whether the operations are definitely non-linearizable between from and
// s.to. An operation that spans either bound is treated as indeterminate.
func (s *shrinker) isNonLinearizable(subset []int, from time.Duration) bool {
	if s.ctx.Err() != nil || time.Now().After(s.limit.until) {
		return false
	}
	var steps []SearchStep
	for _, i := range s.relevantSince(subset, from) {
		o := s.ops[i].SearchStep
		if o.Call < from || o.Return > s.to {
			o.Return, o.Unknown = timeline.Forever, true
		}
		steps = append(steps, o)
	}
	found := newLinearizationSearch(steps).search(s.ctx, from != beforeAll, s.limit)
	return found.doubt == "" && !found.paused && !found.legal
}

// reduce removes as many operations as it can by delta debugging: first halves, finally single
// operations.
func (s *shrinker) reduce(few []int, from time.Duration) []int {
	ddmin.Input{
		Len:        func() int { return len(few) },
		ShouldStop: func() bool { return time.Now().After(s.limit.until) },
		TryRemove: func(start, end int) bool {
			rest := s.withoutUnneededInRange(few, start, end)
			if len(rest) == len(few) || !s.isNonLinearizable(rest, from) {
				return false
			}
			few = rest
			return true
		},
	}.Minimize((len(few) + 1) / 2)
	return few
}

// withoutUnneededInRange removes few[from:to], but keeps the writes whose values a remaining
// operation needs. Otherwise the rest would be non-linearizable merely because a write is missing.
func (s *shrinker) withoutUnneededInRange(few []int, from, to int) []int {
	needed, all := make(map[string]bool), false
	for i, op := range few {
		if i < from || i >= to {
			all = s.addNeededValue(needed, op) || all
		}
	}

	keep := make([]bool, len(few))
	for more := true; more; {
		more = false
		for i, op := range few {
			o := s.ops[op]
			if !keep[i] && (i < from || i >= to || !o.readOnly() && (all || needed[o.Value])) {
				keep[i], more = true, true
				all = s.addNeededValue(needed, op) || all
			}
		}
	}

	var rest []int
	for i, op := range few {
		if keep[i] {
			rest = append(rest, op)
		}
	}
	return rest
}

// addNeededValue adds to values the value that an operation requires. It returns true for a missed
// compare-and-set, which accepts all values but one.
func (s *shrinker) addNeededValue(values map[string]bool, op int) (other bool) {
	switch o := s.ops[op]; {
	case o.F == harness.Get:
		values[o.Value] = true
	case o.F == harness.CAS && o.Missed:
		return true
	case o.F == harness.CAS:
		values[o.Old] = true
	}
	return false
}

// withNeededEarlierWrites adds, for each value that few needs but does not write, its last write
// before from. The result is non-linearizable even for a register that starts empty.
func (k *casKeyHistory) withNeededEarlierWrites(few, all []int, from time.Duration) []int {
	s := &shrinker{ops: k.ops}
	needed := make(map[string]bool)
	for _, i := range few {
		s.addNeededValue(needed, i)
	}

	for _, i := range few {
		if o := k.ops[i]; !o.readOnly() {
			delete(needed, o.Value)
		}
	}

	out := slices.Clone(few)
	for _, i := range slices.Backward(all) {
		if o := k.ops[i]; !o.readOnly() && o.Return < from && needed[o.Value] {
			delete(needed, o.Value)
			out = append(out, i)
		}
	}

	slices.Sort(out)
	return out
}

// readOnly reports whether an operation leaves the register unchanged.
func (o casOp) readOnly() bool { return o.F == harness.Get || o.Missed }
