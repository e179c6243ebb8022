package failure

import (
	"slices"

	"cartwheel/harness/finding/anomalykind"
)

// withoutConsequences returns the instances of a run without those that are only an effect of
// another instance, see [anomalykind.Kind.Causes]. A cause must be in the same workload as its
// effect, but need not have the same key, because checkers keep only a few examples of each kind.
func withoutConsequences(instances []Instance) []Instance {
	return slices.DeleteFunc(slices.Clone(instances), func(effect Instance) bool {
		return slices.ContainsFunc(instances, func(in Instance) bool {
			if effect.Kind == unrecovered && symptomWithSite.MatchString(in.String()) {
				// A crash explains why a node is still down: a node that keeps crashing does not
				// recover, whichever faults the run had.
				return !effect.AllRunning
			}
			return slices.Contains(anomalykind.Of(effect.Kind).Causes, in.Kind) && in.Workload == effect.Workload
		})
	})
}
