package history

import "cartwheel/harness"

// A Pair holds the positions of an operation's invocation and completion in a history.
type Pair struct {
	Invoke     int
	Completion int // -1: it never completed, which means the same as Info
}

// A laneID is a sequence of operations that never overlap, so a completion belongs to the last
// invocation of its lane. Each client process has a lane. So do the injection and the healing of
// each fault, since faults may overlap, and each copy of a key in the final phase.
type laneID struct {
	process int
	a, b    string
}

func laneOf(op *harness.Op) laneID {
	switch {
	case op.Process == harness.NemesisProcess && op.Fault != nil:
		return laneID{op.Process, op.Fault.ID, op.Action}
	case op.Process == harness.FinalProcess:
		return laneID{op.Process, string(op.Node), op.Key}
	default:
		return laneID{process: op.Process}
	}
}

// Pairs matches invocations with completions, in the order of the invocations. The history must be
// valid, see [Validate]. A completion without an invocation is skipped.
func Pairs(ops []harness.Op) []Pair {
	pairs := make([]Pair, 0, len(ops)/2)
	open := make(map[laneID]int)
	for i := range ops {
		op := &ops[i]
		d := laneOf(op)
		if op.Kind == harness.Invoke {
			open[d] = len(pairs)
			pairs = append(pairs, Pair{Invoke: i, Completion: -1})
			continue
		}
		if p, ok := open[d]; ok {
			pairs[p].Completion = i
			delete(open, d)
		}
	}
	return pairs
}
