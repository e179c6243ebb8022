package counter

import (
	"fmt"
	"maps"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/generator"
	"cartwheel/internal/workload"
)

// memory is what the sessions know: their last read of each counter, until they write to it, and
// what they have counted themselves. It is immutable: maps are copied before they change.
type memory struct {
	seen   map[place]readResult
	own    map[place]account
	broken map[int]int // by thread: how many sessions have ended with an unknown outcome
}

// A place is a counter and the thread that uses it.
type place struct {
	thread int
	key    string
}

// A readResult is the result of a get.
type readResult struct {
	sums  Sums
	token []byte
}

// An account is what a session has counted on one counter.
type account struct{ up, down int }

func (a account) after(action string) account {
	if action == checker.Decrement {
		a.down++
	} else {
		a.up++
	}
	return a
}

// session returns the name of a thread's current session.
func (m memory) session(thread int) string {
	if n := m.broken[thread]; n > 0 {
		return fmt.Sprintf("s%d.%d", thread, n)
	}
	return fmt.Sprintf("s%d", thread)
}

// Fill turns a step into an operation. A put continues from what its thread has read of the
// counter since its last write there. Without such a read it has no context.
func (m memory) Fill(thread int, s harness.Step) (harness.Op, bool) {
	op := harness.Op{F: s.F, Key: s.Key, Action: s.Action, Element: s.Element}
	if s.F == harness.Get {
		return op, true
	}
	at := place{thread, s.Key}
	seen, own := m.seen[at], m.own[at].after(s.Action)
	sums := seen.sums.join(Sums{})
	for _, side := range []struct {
		of map[string]int
		n  int
	}{{sums.Up, own.up}, {sums.Down, own.down}} {
		if side.n > 0 {
			side.of[m.session(thread)] = side.n
		}
	}
	op.Context = seen.token
	op.Value = Value{ID: fmt.Sprintf("v%d", s.Put), Sums: sums}.Encode()
	return op, true
}

// Saw remembers the result of a get, and what was counted. An increment that certainly failed does
// not count. After an unknown outcome the thread begins a new session.
func (m memory) Saw(thread int, op harness.Op) generator.Memory { return m.saw(thread, op) }

func (m memory) saw(thread int, op harness.Op) memory {
	if op.Kind == harness.Invoke {
		return m
	}
	at := place{thread, op.Key}
	m.seen = maps.Clone(m.seen)
	delete(m.seen, at)
	switch {
	case op.F == harness.Get && op.Kind == harness.OK:
		m.seen = workload.With(m.seen, at, readResult{Merge(op.Siblings), op.Token})
	case op.F == harness.Put && op.Kind == harness.OK:
		m.own = workload.With(m.own, at, m.own[at].after(op.Action))
	case op.Kind == harness.Info:
		m.broken = workload.With(m.broken, thread, m.broken[thread]+1)
		m.own = maps.Clone(m.own)
		maps.DeleteFunc(m.own, func(p place, _ account) bool { return p.thread == thread })
	}
	return m
}

// Replay repeats the steps of an earlier run, each with what its thread knows in the new run.
func Replay(s harness.Setup, steps []harness.Step) harness.Generator {
	return generator.Replay(steps, s.Time, memory{})
}
