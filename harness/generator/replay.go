package generator

import (
	"cmp"
	"slices"
	"time"

	"cartwheel/harness"
)

// A Memory holds what a workload's clients have learned from responses during a replay. It is an
// immutable value, like a generator.
type Memory interface {
	// Fill turns a step of a thread into an operation. It returns false if the step makes no sense
	// now and must be skipped.
	Fill(thread int, s harness.Step) (harness.Op, bool)
	// Saw reports a thread's invocation or completion.
	Saw(thread int, op harness.Op) Memory
}

// Replay repeats steps in their threads, in the order of their times. If a thread is still busy
// when its next step is due, the step begins as soon as the thread is free. Steps of threads that
// do not exist are skipped. Replay is not done before the time until, so that the load outlasts
// the last fault.
func Replay(steps []harness.Step, until time.Duration, m Memory) harness.Generator {
	steps = slices.Clone(steps)
	slices.SortStableFunc(steps, func(a, b harness.Step) int { return cmp.Compare(a.At, b.At) })
	return replayGenerator{steps, until, m}
}

type replayGenerator struct {
	left   []harness.Step // by time; never changed, only copied
	until  time.Duration
	memory Memory
}

func (g replayGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	for {
		i := slices.IndexFunc(g.left, func(s harness.Step) bool {
			return s.Thread >= len(c.All) || slices.Contains(c.Free, c.All[s.Thread])
		})
		switch {
		case len(g.left) == 0 && c.Time >= g.until:
			return harness.Draw{State: harness.Done}, g
		case len(g.left) == 0:
			return harness.Draw{State: harness.Pending, At: g.until}, g
		case i < 0: // the threads of all remaining steps are busy
			return harness.Draw{State: harness.Pending}, g
		}

		all, s := g.left, g.left[i]
		if s.Thread < len(c.All) && s.At > c.Time {
			return harness.Draw{State: harness.Pending, At: s.At}, g
		}

		if g.left = g.left[1:]; i > 0 { // earlier steps wait for their busy threads
			g.left = slices.Insert(slices.Clone(g.left[i:]), 0, all[:i]...)
		}
		if s.Thread >= len(c.All) {
			continue
		}
		if op, ok := g.memory.Fill(s.Thread, s); ok {
			op.Process = c.All[s.Thread]
			return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
		}
	}
}

func (g replayGenerator) Update(c harness.GenContext, op harness.Op) harness.Generator {
	if op.Process >= 0 {
		g.memory = g.memory.Saw(c.Thread(op.Process), op)
	}
	return g
}
