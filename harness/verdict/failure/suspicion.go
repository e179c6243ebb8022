package failure

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
)

// A causeScore is the evidence that one kind of fault has caused an instance. It chooses among
// names that all match, and among faults to replay. It never chooses what a new name blames.
type causeScore struct {
	near        bool // such a fault was active, or the store was recovering from one
	destructive bool // data is missing, and a nearby fault of this kind can destroy data
	// The nearby fault was a membership change. The change is blamed before the other faults that
	// were timed to hit it, because a hunt also tries those faults without a membership change.
	membershipChange bool
	active           bool // such a fault was active
	closest          bool // such a fault was the last before a wrong read or an exit, or the first after a lost write
}

// rank orders scores field by field, so a later field matters only if all earlier ones are equal.
func (s causeScore) rank() (rank int) {
	for _, holds := range []bool{s.near, s.destructive, s.membershipChange, s.active, s.closest} {
		if rank *= 2; holds {
			rank++
		}
	}
	return rank
}

func (in Instance) scoreCause(kind string) causeScore {
	own := in.faultsThat(func(f harness.Fault) bool { return in.isNear(f) && FaultKind(f) == kind })
	if len(own) == 0 {
		return causeScore{}
	}

	near := in.faultsThat(in.isNear)
	if !in.lacksData() {
		slices.Reverse(near)
	}

	active := func(f harness.Fault) bool { return slices.Contains(in.Faults, f.ID) }
	return causeScore{
		near:             true,
		destructive:      in.lacksData() && slices.ContainsFunc(own, cause.DestroysData),
		membershipChange: own[0].Does(harness.ChangesMembers),
		active:           slices.ContainsFunc(own, active),
		closest:          FaultKind(near[max(0, slices.IndexFunc(near, active))]) == kind,
	}
}

// likeliestCause returns the one of kinds that has most likely caused the instance.
func (in Instance) likeliestCause(kinds []string) string {
	return slices.MaxFunc(kinds, func(a, b string) int { return in.scoreCause(a).rank() - in.scoreCause(b).rank() })
}
