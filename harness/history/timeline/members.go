package timeline

import (
	"time"

	"cartwheel/harness"
)

// withChangesAsSteps returns the faults with each change of members whose end is known cut off at
// that end. The cluster is then healthy, with other members. An undo is a window of its own.
func (all Faults) withChangesAsSteps() (steps Faults) {
	for _, w := range all {
		ended := w.changeEnded()
		if ended == 0 {
			steps = append(steps, w)
			continue
		}

		change, undo := w, w
		change.LastConfirmedActive, change.To, change.Healed = ended, ended, ended
		steps = append(steps, change)
		if !w.Fault.Stays() {
			undo.Begun, undo.From = w.Healing, w.Healing
			steps = append(steps, undo)
		}
	}
	return steps
}

// changeEnded returns when the run saw the end of a change of members whose heal has succeeded, or 0.
func (w Window) changeEnded() time.Duration {
	if !w.isCompletedChange() || w.LastLine == nil {
		return 0
	}
	return w.LastLine.Evidence.ChangeEnded
}

// isCompletedChange reports whether a fault is a join, a leave or a replacement after which all
// members have agreed on the members again.
func (w Window) isCompletedChange() bool {
	return w.Fault.CanStay() && w.Healed < Forever && !w.HealFailed
}

// membersAt returns the members after the changes that had begun by a time, and were not yet undone.
func (all Faults) membersAt(initial []harness.NodeID, at time.Duration) []harness.NodeID {
	for _, w := range all {
		if w.isCompletedChange() && w.Begun <= at && (w.Fault.Stays() || at < w.Healing) {
			initial = harness.MembersAfter(initial, w.Fault)
		}
	}
	return initial
}

// Moves returns the times in which keys got other owners: the injection and the heal of each change
// of members. One that failed never ends.
func (all Faults) Moves() (moves Spans) {
	for _, w := range all.With(harness.ChangesMembers) {
		injection := Span{&w.Fault, w.Begun, w.InjectionEnded}
		if w.InjectionFailed {
			injection.To = Forever
		}

		if moves = append(moves, injection); w.Healing < Forever {
			moves = append(moves, Span{&w.Fault, w.Healing, w.End()})
		}
	}
	return moves
}
