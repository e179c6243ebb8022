package failure

import (
	"slices"

	"cartwheel/internal/checker/cause"
)

var (
	// stronger has the kinds of fault that also do what another kind does.
	stronger = map[string][]string{"kill": {"crash", "power"}, "crash": {"power"}}
	// Each of the kinds in unreachable keeps a node from answering. The first three do nothing
	// else.
	unreachable = []string{"partition", "packet", "pause", "kill", "crash", "power"}
	// In the workloads in overwriting, several clients write each key.
	overwriting = []string{"register", "set", "cart", "counter"}
)

// causesOf has the anomalies that another one brings with it, as a second checker sees it.
var causesOf = map[string][]string{
	"too-many-siblings":  {"false-sibling"},
	"unequal-siblings":   {"false-sibling", "duplicate-sibling", "phantom", "stale-read"},
	"listed-deleted-key": {"resurrected"},
	"listed-expired-key": {"outlived-ttl"},
	"unlisted-key":       {"lost-write"},
	unrecovered:          {"hang"},
}

// withoutEffects leaves out the instances of a run that others explain, because they are no further
// failure. Checkers keep only a few examples, so it compares workloads and not keys.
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

// Implied returns the names under which a failure must be expected, too. They have another workload
// or kind of fault that does what the failure needs. A loss of data is never expected under a kill
// because a partition has caused one: that is mostly another bug.
func Implied(name string) (names []string) {
	s := Parse(name)
	add := func(other Signature) {
		if other.String() != name {
			names = append(names, other.String())
		}
	}
	if slices.Contains(overwriting, s.Workload) {
		for _, workload := range overwriting {
			add(Signature{Symptom: s.Symptom, Kinds: s.Kinds, Workload: workload})
		}
	}
	if len(s.Kinds) != 1 {
		return names
	}
	kinds := stronger[s.Kinds[0]]
	// A write that lacks copies when it is acknowledged cannot be due to a restart.
	if cause.Certain(s.Symptom) && slices.Contains(unreachable[:3], s.Kinds[0]) ||
		s.Symptom == "under-replicated-write" && slices.Contains(unreachable, s.Kinds[0]) {
		kinds = unreachable
	}
	for _, kind := range kinds {
		add(Signature{Symptom: s.Symptom, Kinds: []string{kind}, Workload: s.Workload})
	}
	return names
}

// Explains reports whether a failure probably is the cause of another: it has the same symptom, and
// needs no fault, so it shows under any.
func Explains(name, other string) bool {
	s := Parse(name)
	return len(s.Kinds) == 0 && s.Symptom == Parse(other).Symptom
}
