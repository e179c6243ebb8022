package failure

import "slices"

// causesOf maps an anomaly to those that can cause it. The first is then only the way in which
// another checker sees the same violation.
var causesOf = map[string][]string{
	"too-many-siblings":  {"false-sibling"},
	"unequal-siblings":   {"false-sibling", "duplicate-sibling", "phantom", "stale-read"},
	"listed-deleted-key": {"resurrected"},
	"listed-expired-key": {"outlived-ttl"},
	"unlisted-key":       {"lost-write"},
	unrecovered:          {"hang"},
}

// withoutEffects leaves out the instances of a run that other instances explain.
// Checkers keep only a few examples, so it compares workloads and not keys.
func withoutEffects(instances []Instance) []Instance {
	return slices.DeleteFunc(slices.Clone(instances), func(effect Instance) bool {
		return slices.ContainsFunc(instances, func(in Instance) bool {
			if effect.Kind == unrecovered && located.MatchString(in.String()) {
				return !effect.AllRunning // a node that keeps crashing stays down, under any faults
			}
			return slices.Contains(causesOf[effect.Kind], in.Kind) && in.Workload == effect.Workload
		})
	})
}
