package failure

import (
	"slices"
	"strings"

	"cartwheel/harness/checker/cause"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/finding/anomalykind"
)

// withoutDuplicates returns the instances of a run without those that are only another checker's
// view of an instance, see [anomalykind.Kind.Causes]. Both must be about the same key, if the
// effect has one.
func withoutDuplicates(instances []Instance) []Instance {
	return slices.DeleteFunc(slices.Clone(instances), func(effect Instance) bool {
		return slices.ContainsFunc(instances, func(in Instance) bool {
			if effect.Kind == unrecovered && symptomWithSite.MatchString(in.String()) {
				// A crash explains why a node is still down: a node that keeps crashing does not
				// recover, whichever faults the run had.
				return !effect.AllRunning
			}
			sharesKey := effect.Duplicate || effect.Key == "" || effect.Key == in.Key
			return slices.Contains(anomalykind.Of(effect.Kind).Causes, in.Kind) && in.Workload == effect.Workload &&
				sharesKey
		})
	})
}

// A consequenceRule says that each of some kinds of anomaly leads to each of some others. The
// others can also have a cause of their own, so they remain failures with their own names.
type consequenceRule struct {
	causes, effects string // ids, separated by spaces
	// The effects are the same violation in another data type, which only other workloads have.
	inAnyWorkload bool
}

const (
	lostWrites = "lost-write clock-collision buried-write "
	lostData   = lostWrites + "lost-element lost-count "
	staleReads = "stale-set stale-list count-behind own-write-unread read-went-back not-2-atomic not-linearizable "
	lostCopies = "forgotten-write copy-went-back lost-copy missing-replica "
)

var consequenceRules = []consequenceRule{
	{causes: lostWrites, effects: "lost-element lost-count returned-element expired-early", inAnyWorkload: true},
	{causes: "lost-element", effects: "lost-count", inAnyWorkload: true},
	{causes: "stale-read", effects: staleReads, inAnyWorkload: true},
	// A delete is a write too. A write that is lost is also missing from reads and from replicas.
	{causes: lostData, effects: "resurrected stale-read unequal-siblings " + staleReads + lostCopies},
	{causes: lostCopies + "unequal-siblings", effects: "divergent stale-replica"},
	{causes: "stale-replica", effects: "divergent"},
	// A version that outlives its successor brings back what the successor has removed.
	{causes: "false-sibling", effects: "resurrected returned-element"},
	{causes: "phantom", effects: "phantom-element unexplained-element impossible-count not-linearizable"},
	{causes: "failed-visible", effects: "not-linearizable"},
}

func (r consequenceRule) links(in, effect Instance) bool {
	return (r.inAnyWorkload || in.Workload == effect.Workload) &&
		slices.Contains(strings.Fields(r.causes), in.Kind) && slices.Contains(strings.Fields(r.effects), effect.Kind)
}

// linkConsequences sets the field ConsequenceOf of the failures of a run, and returns them with the
// causes first. The links form no cycle.
func linkConsequences(failures []Failure) []Failure {
	bySeverity := slices.Clone(failures)
	slices.SortStableFunc(bySeverity, func(a, b Failure) int { return anomalykind.CompareSeverity(a.Kind, b.Kind) })

	causeOf := make(map[string]string) // by name
	rootOf := func(name string) string {
		for causeOf[name] != "" {
			name = causeOf[name]
		}
		return name
	}

	// The strongest evidence comes first. A common key has no direction, so the mildest failures are
	// linked first, and the most severe one is left to lead.
	for _, explains := range []func(f, effect Failure) bool{
		Failure.explainsByOtherKey, Failure.explainsByRule, Failure.explainsByKey,
	} {
		for _, effect := range slices.Backward(bySeverity) {
			for _, f := range bySeverity {
				if causeOf[effect.Name] == "" && rootOf(f.Name) != effect.Name && explains(f, effect) {
					causeOf[effect.Name] = f.Name
				}
			}
		}
	}

	var causes, consequences []Failure
	for _, f := range failures {
		if f.ConsequenceOf = causeOf[f.Name]; f.ConsequenceOf == "" {
			causes = append(causes, f)
		} else {
			consequences = append(consequences, f)
		}
	}
	return append(causes, consequences...)
}

func (f Failure) showsOtherKey() bool {
	return slices.ContainsFunc(f.Instances(), func(in Instance) bool { return in.Anomaly.Cause == cause.OtherKey })
}

// explainsByOtherKey reports whether f has values of other keys in a workload of the effect. Such
// values make any check of the data fail. But if they need a fault, they cannot explain an anomaly
// that came before all faults.
func (f Failure) explainsByOtherKey(effect Failure) bool {
	return f.showsOtherKey() && hasPair(f, effect, func(in, other Instance) bool {
		isTooEarly := len(other.Possible) == 0 && len(in.Possible) > 0
		return other.isAboutData() && in.Workload == other.Workload && !isTooEarly
	})
}

// explainsByRule reports whether the effect follows from f under the same faults. It also holds if
// f is the exit of a node, and the effect says that a node stayed down.
func (f Failure) explainsByRule(effect Failure) bool {
	if effect.Kind == unrecovered {
		return !effect.AllRunning && f.Checker == crash.Name
	}

	return hasPair(f, effect, func(in, other Instance) bool {
		links := func(r consequenceRule) bool { return r.links(in, other) }
		return slices.ContainsFunc(consequenceRules, links) && in.sharesFaults(other)
	})
}

// explainsByKey reports whether both failures are about the same key. A value of another key says
// nothing about the key that showed it.
func (f Failure) explainsByKey(effect Failure) bool {
	return !f.showsOtherKey() && !effect.showsOtherKey() && hasPair(f, effect, func(in, other Instance) bool {
		return other.isAboutData() && in.Key != "" && in.Key == other.Key && in.Workload == other.Workload
	})
}

// hasPair reports whether an instance of a and an instance of b match.
func hasPair(a, b Failure, match func(ofA, ofB Instance) bool) bool {
	return slices.ContainsFunc(a.Instances(), func(ofA Instance) bool {
		return slices.ContainsFunc(b.Instances(), func(ofB Instance) bool { return match(ofA, ofB) })
	})
}

func (in Instance) isAboutData() bool {
	return !IsClusterChecker(in.Checker) || in.Checker == earlierKeysChecker
}

// sharesFaults reports whether two instances point to a common kind of fault, or both to none.
func (in Instance) sharesFaults(other Instance) bool {
	own, others := in.suspectedFaultKinds(), other.suspectedFaultKinds()
	return len(own)+len(others) == 0 ||
		slices.ContainsFunc(own, func(kind string) bool { return slices.Contains(others, kind) })
}
