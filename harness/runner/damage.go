package runner

import (
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
)

// damaged reports whether a fault has left damage in the node's files. Such a node may refuse
// requests, so the run continues without it. Any responses that it does give are checked.
func (r *run) damaged(n harness.NodeID) bool {
	_, is := r.damagedNodes.Load(n)
	return is
}

// noteDamage notes the nodes of a fault that has left damage in place.
func (r *run) noteDamage(f harness.Fault, e harness.Evidence) {
	for _, n := range f.Nodes {
		if f.LeavesDamage() && e.Injected > 0 {
			r.damagedNodes.Store(n, true)
		}
	}
}

// withoutDamaged returns a suffix for the headline of a valid run. It names the damaged nodes that
// did not serve after their last restart, or is empty.
func withoutDamaged(faults []harness.FaultRecord) string {
	damaged, down := map[harness.NodeID]bool{}, map[harness.NodeID]bool{}
	for _, f := range faults {
		for _, n := range f.Fault.Nodes {
			damaged[n] = damaged[n] || f.Fault.LeavesDamage()
			for _, p := range f.Evidence.Probes {
				if damaged[n] && p.What == servesProbe(n) {
					down[n] = !p.Got
				}
			}
		}
	}
	maps.DeleteFunc(down, func(_ harness.NodeID, is bool) bool { return !is })
	if len(down) == 0 {
		return ""
	}
	return "; " + story.Nodes(slices.Sorted(maps.Keys(down))) + " refused to serve on damaged files"
}

func servesProbe(n harness.NodeID) string { return string(n) + " serves" }

// restartsNodes reports whether a fault or its heal may start processes, which then need time to
// serve.
func restartsNodes(f harness.Fault) bool {
	return f.EndsProcesses() || f.Disk != nil && f.Disk.Fails()
}

// damagedLast moves damaged nodes to the end of a round of final reads. Checkers detect a new
// round when a node is read again, so a node whose read may be omitted must not come first.
func (r *run) damagedLast(nodes []harness.NodeID) []harness.NodeID {
	intact := func(n harness.NodeID) bool { return !r.damaged(n) }
	return append(slices.DeleteFunc(slices.Clone(nodes), r.damaged),
		slices.DeleteFunc(slices.Clone(nodes), intact)...)
}

// recordAnswered records a final read of a damaged node only if it succeeds. No clients are
// running, so writing the invocation late does not reorder any operations.
func (f *finalReads) recordAnswered(op harness.Op) (harness.Op, error) {
	switch op.Kind {
	case harness.Invoke:
		f.invocation = op
	case harness.OK:
		if _, err := f.write(f.invocation); err != nil {
			return op, err
		}
		return f.write(op)
	default:
		if !slices.Contains(f.excused, op.Node) {
			f.excused = append(f.excused, op.Node)
			f.board.note(string(op.Node) + " has damaged files, and is left out of the final " +
				"reads that it refuses: " + op.Error)
		}
	}
	return op, nil
}
