package register

import (
	"context"
	"fmt"
	"hash/maphash"
	"time"

	"github.com/anishathalye/porcupine"

	"cartwheel/harness"
)

// A Search asks Porcupine whether operations on a register are linearizable. It is serializable,
// so that another process can run it.
type Search struct {
	Steps  []SearchStep  `json:"steps"`
	Time   time.Duration `json:"time"`   // budget in nanoseconds
	Memory int64         `json:"memory"` // budget in bytes
}

// A SearchStep is an operation on a register.
type SearchStep struct {
	Process int    `json:"process"`
	F       string `json:"f"`             // get, put, append or cas
	Old     string `json:"old,omitempty"` // cas: the value that it expects
	// Value is the value that was read, written, appended, or set by a cas. Empty is the initial
	// value.
	Value   string        `json:"value,omitempty"`
	Missed  bool          `json:"missed,omitempty"`  // cas: it found a different value
	Unknown bool          `json:"unknown,omitempty"` // cas: its outcome is unknown
	Call    time.Duration `json:"call"`
	Return  time.Duration `json:"return"`
}

// step is the register's sequential model. It reports whether the operation is legal on a value,
// and returns the next value.
func (o SearchStep) step(value string) (bool, string) {
	switch {
	case o.F == harness.Get:
		return o.Value == value, value
	case o.F == harness.Put:
		return true, o.Value
	case o.F == harness.Append:
		return true, value + o.Value
	case o.Unknown: // the comparison may have failed
		if value == o.Old {
			return true, o.Value
		}
		return true, value
	case o.Missed:
		return value != o.Old, value
	}
	return value == o.Old, o.Value
}

// An Answer is the result of a search: whether the operations are linearizable, or in Doubt why
// that is unknown.
type Answer struct {
	Legal bool   `json:"legal"`
	Doubt string `json:"doubt,omitempty"`

	outOfMemory bool // the search ran out of memory
}

// A Searcher runs a search elsewhere, such as in a child process. It must respect the search's
// budget, and be safe for concurrent use.
type Searcher func(context.Context, Search) Answer

// Answer runs the search in this process, until it exceeds its budget or ctx is done.
func (s Search) Answer(ctx context.Context) Answer { return runPorcupine(ctx, s, SearchStep.step) }

// runPorcupine runs a search with a sequential model, whose initial state is the zero value.
func runPorcupine[State comparable](ctx context.Context, s Search, step func(SearchStep, State) (bool, State)) Answer {
	m := newMemoryLimiter(ctx, len(s.Steps), s.Memory)
	ops := make([]porcupine.Operation, len(s.Steps))
	lanes := clientNumbers{}
	for i, o := range s.Steps {
		ops[i] = porcupine.Operation{
			ClientId: lanes.numberFor(o.Process), Input: o, Call: int64(o.Call),
			Return: int64(o.Return),
		}
	}

	model := porcupine.Model{
		Init: func() any { return *new(State) },
		Step: func(state, input, _ any) (bool, any) {
			ok, next := step(input.(SearchStep), state.(State))
			return ok && m.tryChargeStep(), next
		},
		Equal: func(a, b any) bool { return a.(State) == b.(State) },
		Hash:  func(state any) uint64 { return maphash.Comparable(stateHashSeed, state.(State)) },
	}

	result := porcupine.CheckOperationsTimeout(model, ops, s.Time)
	switch reason := m.reason.Load(); {
	case reason != nil:
		return Answer{Doubt: *reason, outOfMemory: m.bytesLeft.Load() < 0}
	case result == porcupine.Unknown:
		return Answer{Doubt: fmt.Sprintf("the search of %d operations ran out of its time of %v",
			len(ops), s.Time.Round(time.Millisecond))}
	}
	return Answer{Legal: result == porcupine.Ok}
}

// localSearchBytesMax is the number of bytes that a search may use in this process if there is a
// Searcher. Nearly all searches need far less.
const localSearchBytesMax = 32 << 20

// runLocallyOrInChild runs the search in this process. If that exceeds localSearchBytesMax, it
// restarts the search elsewhere, unless that is nil.
func (s Search) runLocallyOrInChild(ctx context.Context, elsewhere Searcher) Answer {
	if elsewhere == nil || s.Memory <= localSearchBytesMax {
		return s.Answer(ctx)
	}
	little := s
	little.Memory = localSearchBytesMax
	if a := little.Answer(ctx); !a.outOfMemory {
		return a
	}
	return elsewhere(ctx, s)
}

// search runs Porcupine within the remaining budget. If there is no result, doubt gives the
// reason.
func (l linearizabilityChecker) search(ctx context.Context, steps []SearchStep) (legal bool, doubt string) {
	n := len(steps)
	if n > l.budget.Ops {
		return false, fmt.Sprintf("%d operations, the search is limited to %d", n, l.budget.Ops)
	}

	// Each linearized operation clones a bitset of n bits, which makes n*n/8 bytes. Triple that
	// for garbage that has not been collected yet.
	if need := int64(n) * int64(n) / 8 * 3; need > l.budget.Memory {
		return false, fmt.Sprintf("%d operations need about %d MiB, the budget is %d MiB",
			n, need>>20, l.budget.Memory>>20)
	}

	limit := l.budget.Time
	if deadline, ok := ctx.Deadline(); ok {
		limit = max(min(limit, time.Until(deadline)), time.Millisecond)
	}
	a := Search{Steps: steps, Time: limit, Memory: l.budget.Memory}.runLocallyOrInChild(ctx, l.budget.Searcher)
	return a.Legal, a.Doubt
}
