package failure

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/checker/crash"
)

// A causeScore measures the evidence that one kind of fault has caused some instances. Each field
// counts the instances for which the field's comment is true. Suspicions are compared field by
// field, so a later field matters only if all earlier fields are equal.
type causeScore struct {
	near        int // such a fault was active, or the store was recovering from one
	destructive int // data is missing, and a nearby fault of this kind can destroy data
	// The nearby fault was a membership change. The change is blamed before the other faults that
	// were timed to hit it, because a hunt also tries those faults without a membership change.
	membershipChange int
	active           int // such a fault was active
	closest          int // such a fault was the last before a wrong read or an exit, or the first after a lost write
}

func (s causeScore) compare(o causeScore) int {
	return slices.Compare([]int{s.near, s.destructive, s.membershipChange, s.active, s.closest},
		[]int{o.near, o.destructive, o.membershipChange, o.active, o.closest})
}

func scoreCause(kind string, instances []Instance) (s causeScore) {
	for _, in := range instances {
		near := slices.DeleteFunc(slices.Clone(in.faults), func(f harness.Fault) bool {
			return !slices.Contains(in.Near, f.ID)
		})
		otherKind := func(f harness.Fault) bool { return FaultKind(f) != kind }
		own := slices.DeleteFunc(slices.Clone(near), otherKind)
		if len(own) == 0 {
			continue
		}

		s.near++
		isMissingData := !cause.IsImmediateViolation(in.Kind) && in.Kind != crash.UnexplainedExit
		if isMissingData && slices.ContainsFunc(own, cause.DestroysData) {
			s.destructive++
		}
		if own[0].Does(harness.ChangesMembers) {
			s.membershipChange++
		}

		active := func(f harness.Fault) bool { return slices.Contains(in.Faults, f.ID) }
		if slices.ContainsFunc(own, active) {
			s.active++
		}
		if !isMissingData {
			slices.Reverse(near)
		}
		if FaultKind(near[max(0, slices.IndexFunc(near, active))]) == kind {
			s.closest++
		}
	}
	return s
}

// likeliestCause returns the one of kinds that has most likely caused the instances.
func likeliestCause(kinds []string, instances []Instance) string {
	return slices.MaxFunc(kinds, func(a, b string) int {
		return scoreCause(a, instances).compare(scoreCause(b, instances))
	})
}
