package failure

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// A Triage sorts the anomalies of runs into known and new failures. It is not safe for concurrent
// use.
type Triage struct {
	Known Known
	// New has the names of the new failures so far. A later instance gets one of these names if it
	// matches, so that a failure keeps its name from run to run.
	New []string
	// WorkloadIfFaultFree adds the workload to the name of a failure that needs no fault, if only
	// one workload has shown the failure. Otherwise the name would match that symptom in every run.
	WorkloadIfFaultFree bool
	// AlwaysNameWorkload adds the workload to the name of every new failure that has a workload. A
	// name in New that lacks a workload then matches only instances that lack one.
	AlwaysNameWorkload bool
}

// Classify returns the failures of a run, in the order of its report, but consequences last.
func (t *Triage) Classify(instances []Instance) (failures []Failure) {
	instances = withoutDuplicates(instances)
	known := t.Known.Names()
	unlisted := slices.DeleteFunc(slices.Clone(instances), func(in Instance) bool {
		return in.Among(known) != ""
	})
	names := t.chooseNames(unlisted)
	for _, in := range instances {
		f := Failure{Instance: in}
		if listed := in.Among(known); listed != "" {
			f.Name, f.Known = t.Known.EntryOf(listed), true
			f.Unsure = strings.Contains(listed, withoutFaults) && len(in.Possible) > 0
		} else {
			f.Name = cmp.Or(t.nameWithExample(in), t.bestMatchAmongNew(in, names))
			f.Unsure = in.hasOtherCauses(f.Name)
		}
		same := func(other Failure) bool { return other.Name == f.Name }
		if i := slices.IndexFunc(failures, same); i >= 0 {
			failures[i].merge(f)
		} else {
			failures = append(failures, f)
		}
	}
	return linkConsequences(failures)
}

// chooseNames returns a list of names such that every instance matches one of them. It reuses names
// from t.New, and adds to t.New the names that it has to create. Each returned name has an example
// among the instances.
func (t *Triage) chooseNames(instances []Instance) []string {
	for {
		var names []string
		for _, in := range instances {
			if name := t.nameWithExample(in); name != "" {
				names = append(names, name)
			}
		}

		unnamed := slices.DeleteFunc(slices.Clone(instances), func(in Instance) bool {
			return t.bestMatchAmongNew(in, names) != ""
		})
		if len(unnamed) == 0 {
			return names
		}
		t.New = append(t.New, t.proposeName(unnamed).String())
	}
}

// nameWithExample returns the best of the new names of which an instance is an example, or "".
func (t *Triage) nameWithExample(in Instance) string {
	return t.bestMatchAmongNew(in, slices.DeleteFunc(slices.Clone(t.New), func(name string) bool {
		return !in.isExampleOf(name)
	}))
}

// bestMatchAmongNew is [Instance.Among] for the names of new failures. It skips names that are less
// exact than the name that the triage would propose.
func (t *Triage) bestMatchAmongNew(in Instance, names []string) string {
	return in.Among(slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		s := Parse(name)
		return s.Symptom != in.String() || t.AlwaysNameWorkload && s.Workload != in.Workload
	}))
}

// Mentions is like [Known.Mentions], but also considers the new failures.
func (t *Triage) Mentions(symptom string) bool {
	return t.Known.Mentions(symptom) || anyMentionsSymptom(t.New, symptom)
}

// proposeName returns a name for the symptom of the first unnamed instance. The name has all kinds
// of fault of its example, because nothing says which of them is the cause. But a needless kind
// would make the same bug look new in the next hunt, so the example is an instance with few kinds.
func (t *Triage) proposeName(unnamed []Instance) Signature {
	s := Signature{Symptom: unnamed[0].String()}
	if t.AlwaysNameWorkload {
		s.Workload = unnamed[0].Workload
	}

	alike := slices.DeleteFunc(slices.Clone(unnamed), func(in Instance) bool {
		return in.String() != s.Symptom || t.AlwaysNameWorkload && in.Workload != s.Workload
	})
	example := slices.MinFunc(alike, compareAsExamples)
	elsewhere := func(in Instance) bool { return len(in.Possible) == 0 && in.Workload != example.Workload }
	switch kinds := example.suspectedFaultKinds(); {
	case symptomWithSite.MatchString(s.Symptom):
	case len(kinds) > 0 && example.Is(Name(s.Symptom, kinds)): // the name of a script may not parse
		s.Kinds = kinds
	case t.WorkloadIfFaultFree && !slices.ContainsFunc(alike, elsewhere):
		s.Workload = example.Workload
	}
	return s
}

// compareAsExamples puts first the instances that came before any fault, and then those that point
// to the fewest kinds. An instance that came after faults and points to none is last, because the
// name that it suggests would match under every fault.
func compareAsExamples(a, b Instance) int {
	rank := func(in Instance) int {
		if kinds := len(in.suspectedFaultKinds()); kinds > 0 || len(in.Possible) == 0 {
			return kinds
		}
		return math.MaxInt
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(len(a.Possible), len(b.Possible)))
}
