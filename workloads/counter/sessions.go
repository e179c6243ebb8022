package counter

import (
	"fmt"
	"maps"

	"cartwheel/harness"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/generator"
	"cartwheel/workloads"
)

// sessionState is what the sessions know: their last read of each counter, until they write to it,
// and what they have counted themselves. It is immutable: maps are copied before they change.
type sessionState struct {
	lastReads     map[threadKey]readResult
	own           map[threadKey]sessionUpDownCounts
	endedSessions map[int]int // by thread: how many sessions have ended with an unknown outcome
}

// A threadKey is a counter and the thread that uses it.
type threadKey struct {
	thread int
	key    string
}

// A readResult is the result of a get.
type readResult struct {
	sums  Sums
	token []byte
}

// A sessionUpDownCounts is what a session has counted on one counter.
type sessionUpDownCounts struct{ up, down int }

func (c sessionUpDownCounts) withAction(action string) sessionUpDownCounts {
	if action == datatype.Decrement {
		c.down++
	} else {
		c.up++
	}
	return c
}

// sessionName returns the name of a thread's current session.
func (ss sessionState) sessionName(thread int) string {
	if n := ss.endedSessions[thread]; n > 0 {
		return fmt.Sprintf("s%d.%d", thread, n)
	}
	return fmt.Sprintf("s%d", thread)
}

// Fill turns a step into an operation. A put continues from what its thread has read of the
// counter since its last write there. Without such a read it has no context.
func (ss sessionState) Fill(thread int, s harness.Step) (harness.Op, bool) {
	op := harness.Op{F: s.F, Key: s.Key, Action: s.Action, Element: s.Element}
	if s.F == harness.Get {
		return op, true
	}

	at := threadKey{thread, s.Key}
	seen, own := ss.lastReads[at], ss.own[at].withAction(s.Action)
	sums := seen.sums.mergeMax(Sums{})
	for _, side := range []struct {
		of map[string]int
		n  int
	}{{sums.Up, own.up}, {sums.Down, own.down}} {
		if side.n > 0 {
			side.of[ss.sessionName(thread)] = side.n
		}
	}

	op.Context = seen.token
	op.Value = Value{ID: fmt.Sprintf("v%d", s.Put), Sums: sums}.Encode()
	return op, true
}

// Saw remembers the result of a get, and what was counted. An increment that certainly failed does
// not count. After an unknown outcome the thread begins a new session.
func (ss sessionState) Saw(thread int, op harness.Op) generator.Memory {
	return ss.withCompletion(thread, op)
}

func (ss sessionState) withCompletion(thread int, op harness.Op) sessionState {
	if op.Kind == harness.Invoke {
		return ss
	}

	at := threadKey{thread, op.Key}
	ss.lastReads = maps.Clone(ss.lastReads)
	delete(ss.lastReads, at)
	switch {
	case op.F == harness.Get && op.Kind == harness.OK:
		ss.lastReads = workloads.WithMapEntry(ss.lastReads, at, readResult{Merge(op.Siblings), op.Token})
	case op.F == harness.Put && op.Kind == harness.OK:
		ss.own = workloads.WithMapEntry(ss.own, at, ss.own[at].withAction(op.Action))
	case op.Kind == harness.Info:
		ss.endedSessions = workloads.WithMapEntry(ss.endedSessions, thread, ss.endedSessions[thread]+1)
		ss.own = maps.Clone(ss.own)
		maps.DeleteFunc(ss.own, func(k threadKey, _ sessionUpDownCounts) bool { return k.thread == thread })
	}
	return ss
}

// Replay repeats the steps of an earlier run, each with what its thread knows in the new run.
func Replay(s harness.Setup, steps []harness.Step) harness.Generator {
	return generator.Replay(steps, s.Time, sessionState{})
}
