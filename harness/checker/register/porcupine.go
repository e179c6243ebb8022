package register

import (
	"bytes"
	"context"
	"fmt"
	"hash/maphash"
	"html"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/timeline"
)

// stepOverheadBytes is the estimated size of one step of Porcupine's search in bytes, not counting
// its bitset of linearized operations.
const stepOverheadBytes = 160

// A memoryLimiter adds a memory limit to Porcupine, which has none. Once the budget is exceeded, it
// makes every step fail. That ends the search quickly, and its result must be ignored.
type memoryLimiter struct {
	ctx          context.Context
	bytesPerStep int64 // estimated bytes that each successful step retains
	bytesLeft    atomic.Int64
	reason       atomic.Pointer[string]
}

func newMemoryLimiter(ctx context.Context, n int, memory int64) *memoryLimiter {
	m := &memoryLimiter{ctx: ctx, bytesPerStep: int64(n)/8 + stepOverheadBytes}
	m.bytesLeft.Store(memory)
	return m
}

func (m *memoryLimiter) stop(reason string) bool {
	m.reason.CompareAndSwap(nil, &reason)
	return false
}

// tryChargeStep reports whether one more successful step is within the budget.
func (m *memoryLimiter) tryChargeStep() bool {
	switch {
	case m.reason.Load() != nil:
		return false
	case m.ctx.Err() != nil:
		return m.stop(fmt.Sprintf("the search was cut short: %v", context.Cause(m.ctx)))
	case m.bytesLeft.Add(-m.bytesPerStep) < 0:
		return m.stop("the search ran out of its memory budget")
	}
	return true
}

var stateHashSeed = maphash.MakeSeed() // random: the hashes do not affect results

// registerModel is Porcupine's model of a register with unique values. m may be nil if the model
// is only used for drawing.
func registerModel(m *memoryLimiter) porcupine.Model {
	step := func(_ context.Context, state, input, _ any) (bool, any) {
		o := input.(registerOp)
		if !o.write && o.value != state.(string) {
			return false, state
		}
		if m != nil && !m.tryChargeStep() {
			return false, state
		}
		return true, o.value
	}
	return porcupine.Model{
		Init:        func() any { return "" },
		StepContext: step,
		Step: func(state, input, output any) (bool, any) {
			return step(context.Background(), state, input, output)
		},
		Equal: func(a, b any) bool { return a.(string) == b.(string) },
		Hash:  func(state any) uint64 { return maphash.String(stateHashSeed, state.(string)) },
		DescribeOperation: func(input, _ any) string {
			o := input.(registerOp)
			return o.describe()
		},
		// Porcupine's page inserts a state as HTML, and operations and annotations as text.
		DescribeState: func(state any) string { return html.EscapeString(story.Value(state.(string))) },
	}
}

// clientNumbers maps processes to consecutive numbers from 0, as Porcupine requires.
type clientNumbers map[int]int

func (l clientNumbers) numberFor(process int) int {
	if _, ok := l[process]; !ok {
		l[process] = len(l)
	}
	return l[process]
}

func toPorcupineOps(ops []registerOp) []porcupine.Operation {
	out := make([]porcupine.Operation, len(ops))
	lanes := clientNumbers{}
	for i, o := range ops {
		out[i] = porcupine.Operation{
			ClientId: lanes.numberFor(o.process), Input: o, Call: int64(o.call),
			Output: o.value, Return: int64(o.ret),
		}
	}
	return out
}

// searchSteps converts a register's operations to the input of a [Search].
func (r *register) searchSteps() []SearchStep {
	ops := resolvePendingWrites(r.ops)
	out := make([]SearchStep, len(ops))
	for i, o := range ops {
		out[i] = SearchStep{Process: o.process, F: harness.Get, Value: o.value, Call: o.call, Return: o.ret}
		if o.write {
			out[i].F = harness.Put
		}
	}
	return out
}

// visualizeTimeout limits the search for a visualization, which is slower because it collects all
// longest partial linearizations. Those not found in time are omitted.
const visualizeTimeout = 3 * time.Second

// visualize returns Porcupine's HTML visualization of a register, annotated with the faults. It
// returns nil if the register exceeds the budget.
func (l linearizabilityChecker) visualize(
	ctx context.Context, r *register, faults []timeline.Window, limit time.Duration,
) []byte {
	ops := resolvePendingWrites(r.ops)
	if len(ops) == 0 || len(ops) > l.budget.Ops || ctx.Err() != nil {
		return nil
	}

	m := newMemoryLimiter(ctx, 8*len(ops), l.budget.Memory) // partial linearizations take 8 bytes per op
	_, info := porcupine.CheckOperationsVerbose(registerModel(m), toPorcupineOps(ops), min(limit, l.budget.Time))
	var notes []porcupine.Annotation
	end := ops[0].call
	for _, o := range ops {
		if o.ret < timeline.Forever {
			end = max(end, o.ret)
		}
	}

	for _, f := range faults {
		if f.From > end {
			continue
		}
		notes = append(notes, porcupine.Annotation{
			Tag: "faults", Start: int64(f.From), End: int64(min(f.To, end)),
			Description: story.Fault(f.Fault), Details: f.String(),
		})
	}

	info.AddAnnotations(notes)
	var page bytes.Buffer
	if err := porcupine.Visualize(registerModel(nil), info, &page); err != nil {
		return nil // the visualization is optional
	}
	return page.Bytes()
}
