package failure

import "slices"

// causesOf maps a kind of anomaly, the effect, to the kinds that can cause it. If a run has both an
// effect and its cause, the effect is taken to be the same violation as another checker sees it.
var causesOf = map[string][]string{
	"too-many-siblings":  {"false-sibling"},
	"unequal-siblings":   {"false-sibling", "duplicate-sibling", "phantom", "stale-read", "clock-collision"},
	"listed-deleted-key": {"resurrected"},
	"listed-expired-key": {"outlived-ttl"},
	"unlisted-key":       {"lost-write"},
	unrecovered:          {"hang"},
}

// withoutConsequences returns the instances of a run without those that are only an effect of
// another instance, see [causesOf]. A cause must be in the same workload as its effect, but need
// not have the same key, because checkers keep only a few examples of each kind.
func withoutConsequences(instances []Instance) []Instance {
	return slices.DeleteFunc(slices.Clone(instances), func(effect Instance) bool {
		return slices.ContainsFunc(instances, func(in Instance) bool {
			if effect.Kind == unrecovered && symptomWithSite.MatchString(in.String()) {
				// A crash explains why a node is still down: a node that keeps crashing does not
				// recover, whichever faults the run had.
				return !effect.AllRunning
			}
			return slices.Contains(causesOf[effect.Kind], in.Kind) && in.Workload == effect.Workload
		})
	})
}
