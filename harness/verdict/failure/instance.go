package failure

import (
	"cmp"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/checker/redundancy"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/verdict"
	"cartwheel/workloads/together"
)

// IsClusterChecker reports whether a checker is about the whole cluster, and not about one
// workload.
func IsClusterChecker(checker string) bool {
	checkers := []string{"crashes", "liveness", "availability", redundancy.Name, earlierKeysChecker}
	return slices.Contains(checkers, checker)
}

// earlierKeysChecker checks the keys of earlier runs on the same nodes.
const earlierKeysChecker = "earlier"

// EarlierKeysWorkload takes the place of the workload in a failure's name, if the anomaly is in a
// key that an earlier run wrote on the same nodes.
const EarlierKeysWorkload = "earlier-keys"

// An Instance is one anomaly of a run, with the evidence for its cause.
type Instance struct {
	Symptom
	Workload string // the built-in workload that shows the anomaly, if there is one
	// The [harness.Finding.Workload] of the checker. Unlike Workload, it need not fit into a name.
	CheckerWorkload string
	Possible        []string // the sorted kinds of fault that had begun when the anomaly was proved
	// Size is the number of violations of this kind in this workload, and at least 1. Several
	// checkers can report the same violation, so Size is the largest count of any one checker and
	// not the sum.
	Size int
	// Harm is the summary of the checker that has found the anomaly, such as "3 of 9 writes were lost".
	Harm string

	faults []harness.Fault // the run's faults that had begun when the anomaly was proved, in order
}

// InstancesInRun returns the anomalies of a run, also the presumed ones. earlier has the kinds of
// fault that the run's nodes had in earlier runs. The nodes passed the checks of those runs, so an
// earlier fault is a possible cause in only two cases: the key was written in an earlier run, or no
// other fault is possible.
func InstancesInRun(res harness.Result, earlier []string) (all []Instance) {
	res = verdict.Presume(res)
	for _, f := range res.Findings {
		for _, s := range exampleSymptoms(f) {
			in := Instance{Symptom: s, Workload: workloadOf(res.Plan, f, s.Key), CheckerWorkload: f.Workload}
			for _, r := range res.Faults {
				onlyReveals := s.Checker == redundancy.Name && r.Fault.Does(harness.FreezesNodes)
				if !slices.Contains(s.Later, r.Fault.ID) && !onlyReveals {
					in.faults = append(in.faults, r.Fault)
				}
			}

			in.Possible = FaultKinds(in.faults)
			if len(in.Possible) == 0 || s.Checker == earlierKeysChecker {
				in.Possible = Union(in.Possible, earlier)
			}

			in.Size = in.violationCountIn(res)
			if f.Counts[in.Kind] > 1 && in.Site == "" { // the example describes a single violation better
				in.Harm, _ = label.Headline(f)
			}
			all = append(all, in)
		}
	}
	return all
}

func (in Instance) violationCountIn(res harness.Result) int {
	size := 1
	for _, f := range res.Findings {
		if f.Verdict != harness.Invalid || workloadOf(res.Plan, f, in.Key) != in.Workload {
			continue
		}

		// A checker's count may include other workloads, or crashes at other sites.
		own, total := 0, f.Counts[in.Kind]
		for _, a := range f.Anomalies {
			switch {
			case a.Kind != in.Kind:
			case a.Site == in.Site && workloadOf(res.Plan, f, a.Key) == in.Workload:
				own += max(a.Count, 1)
			default:
				total = 0
			}
		}
		size = max(size, own, total)
	}
	return size
}

// workloadOf returns the built-in workload that a finding about a key belongs to, or "".
func workloadOf(p harness.Plan, f harness.Finding, key string) string {
	name := p.Workload
	if strings.Contains(name, together.Separator) {
		name = cmp.Or(f.Workload, together.Owner(key))
	}
	if IsClusterChecker(f.Checker) || !workloadName.MatchString(name) {
		return ""
	}
	return name
}

// Scope returns the word after "in" in the narrowest name that matches the instance. That is
// usually its workload. The scope is empty for an anomaly of the whole cluster.
func (in Instance) Scope() string {
	if in.Checker == earlierKeysChecker {
		return EarlierKeysWorkload
	}
	return in.Workload
}

// Is reports whether the instance matches the name of a failure: the symptom agrees, the workload
// agrees if the name has one, and every kind of fault in the name is a possible cause.
func (in Instance) Is(name string) bool {
	s := Parse(name)
	return in.HasName(s.Symptom) && (s.Workload == "" || s.Workload == in.Scope()) && containsAll(in.Possible, s.Kinds)
}

// Among returns the name that fits the instance best, or "" if none matches. A name that needs no
// fault is preferred, because it explains the instance without any assumption.
func (in Instance) Among(names []string) (best string) {
	most := -1
	for _, name := range names {
		if !in.Is(name) {
			continue
		}
		kinds := Parse(name).Kinds
		if len(kinds) == 0 {
			return name
		}
		if rank := in.scoreCause(in.likeliestCause(kinds)).rank(); rank > most {
			best, most = name, rank
		}
	}
	return best
}

// suspectedFaultKinds returns the sorted kinds of fault that the name of a new failure may blame
// for the instance. They are the first of these that exist:
//
//   - the clock faults, if skew explains the anomaly;
//   - the faults of its example;
//   - the faults from which the store was recovering;
//   - all possible faults.
func (in Instance) suspectedFaultKinds() []string {
	if len(in.faults) == 0 || in.Checker == earlierKeysChecker {
		return in.Possible
	}

	isSkew := func(f harness.Fault) bool { return in.Anomaly.Cause == cause.ClockSkew && f.Does(harness.SkewsClocks) }
	for _, isSuspect := range []func(harness.Fault) bool{isSkew, in.isPartOfExample, in.isNear} {
		if suspects := in.faultsThat(isSuspect); len(suspects) > 0 {
			return FaultKinds(suspects)
		}
	}

	// A fault that began after a read had missed a write remains a possible cause of the loss,
	// because that read may only have been stale. But the example does not show it.
	if in.Kind == "lost-write" && in.Faults != nil {
		return nil
	}
	return in.Possible
}

func (in Instance) faultsThat(match func(harness.Fault) bool) (found []harness.Fault) {
	for _, f := range in.faults {
		if match(f) {
			found = append(found, f)
		}
	}
	return found
}

func (in Instance) isNear(f harness.Fault) bool { return slices.Contains(in.Near, f.ID) }

// isPartOfExample reports whether a fault was active during the instance's operations, or may have
// destroyed the data that they lack.
func (in Instance) isPartOfExample(f harness.Fault) bool {
	return slices.Contains(in.Faults, f.ID) || in.isNear(f) && in.lacksData() && cause.DestroysData(f)
}

// lacksData reports whether the anomaly is about data that stays missing, and not about one wrong
// response or an exit.
func (in Instance) lacksData() bool {
	return !cause.IsImmediateViolation(in.Kind) && in.Kind != crash.UnexplainedExit
}

// isExampleOf reports whether a report can show the instance as an example of a name.
func (in Instance) isExampleOf(name string) bool {
	return in.Is(name) && containsAll(in.suspectedFaultKinds(), Parse(name).Kinds)
}

func containsAll(kinds, wanted []string) bool {
	return !slices.ContainsFunc(wanted, func(kind string) bool { return !slices.Contains(kinds, kind) })
}

// hasOtherCauses takes a name that matches the instance, and reports whether a kind of fault that
// the name does not mention is also a possible cause. The result is false for a crash that is named
// after its site, because such a name says nothing about faults.
func (in Instance) hasOtherCauses(name string) bool {
	return !symptomWithSite.MatchString(name) && len(in.Possible) > len(Parse(name).Kinds)
}

// Cause returns the kind of fault that most likely led to the instance, or "" if no fault came
// before it. It prefers the kinds in the name of the instance's failure.
func (in Instance) Cause(name string) string {
	kinds := Parse(name).Kinds
	if len(kinds) == 0 || !in.Is(name) {
		kinds = in.suspectedFaultKinds()
	}
	if len(kinds) == 0 {
		return ""
	}
	return in.likeliestCause(kinds)
}
