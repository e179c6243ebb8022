package runner

import (
	"slices"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
)

// A faultLog has the history lines of the faults so far, so that a run can tell at any time which
// nodes may be down.
type faultLog struct {
	mu     sync.Mutex
	lines  []harness.Op     // only appended to
	states nodestate.States // replaced, never changed
}

func (l *faultLog) add(op harness.Op) {
	if op.Fault == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, op)
	if op.Fault.LeavesDamage() {
		l.states = nodestate.FromHistory(l.lines)
	}
}

func (l *faultLog) all() []harness.Op {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clip(l.lines)
}

func (r *runState) nodeStates() nodestate.States {
	r.faultLines.mu.Lock()
	defer r.faultLines.mu.Unlock()
	return r.faultLines.states
}

// isDamaged reports whether a node may be down. The run then continues without it, and checks any
// responses that it does give.
func (r *runState) isDamaged(n harness.NodeID) bool { return r.nodeStates().MayBeDownFromDamage(n) }
