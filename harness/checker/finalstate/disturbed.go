package finalstate

import (
	"slices"
	"time"

	"cartwheel/harness/history/timeline"
)

// UndisturbedConvergence is what a store that never repairs still claims: the nodes agree on each
// key whose writes no fault and no error can have left on only some replicas.
const UndisturbedConvergence = "convergence of undisturbed keys"

// ClaimName returns the name of the convergence that a store claims.
func ClaimName(repairs bool) string {
	if repairs {
		return "convergence"
	}
	return UndisturbedConvergence
}

// UndisturbedFigure is the figure that counts the undisturbed keys which have not converged.
const UndisturbedFigure = "unconverged_undisturbed_keys"

// MayBePartial reports whether an error or a fault may have left a write on only some replicas. acked
// is [timeline.Forever] for an indeterminate write. A fault has effects until recoveryTime after its
// heal.
func MayBePartial(sent, acked, recoveryTime time.Duration, faults timeline.Faults) bool {
	return acked == timeline.Forever || faults.MayHaveMissedReplica(sent, acked, recoveryTime, timeline.MayTakeAnyCopy)
}

// MustConverge reports whether the store claims that the nodes agree on the key in the end.
func (k Key[R, W]) MustConverge(repairs bool) bool { return repairs || !k.isDisturbed() }

// isDisturbed reports whether faults and errors may explain all that the key's final reads lack.
func (k Key[R, W]) isDisturbed() bool {
	return k.adapter.HasPartialWrite() && (len(k.Missing) == 0 || k.adapter.IsPartial(k.ClearestMissing().Write))
}

// ClearestMissing returns the first missing write that no fault explains, or else the first of all.
// There must be one.
func (k Key[R, W]) ClearestMissing() MissingWrite[R, W] {
	i := slices.IndexFunc(k.Missing, func(m MissingWrite[R, W]) bool { return !k.adapter.IsPartial(m.Write) })
	return k.Missing[max(0, i)]
}
