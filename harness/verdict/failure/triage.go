package failure

import (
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

// Classify returns the failures of a run, in the order of its report.
func (t *Triage) Classify(instances []Instance) (failures []Failure) {
	instances = withoutConsequences(instances)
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
			f.Name = t.bestMatchAmongNew(in, names)
			f.Unsure = in.hasOtherCauses(f.Name)
		}
		same := func(other Failure) bool { return other.Name == f.Name }
		if i := slices.IndexFunc(failures, same); i >= 0 {
			failures[i].merge(f)
		} else {
			failures = append(failures, f)
		}
	}

	for i, f := range failures {
		if j := slices.IndexFunc(failures[:i], f.sharesCauseWith); j >= 0 {
			failures[i].Beside = failures[j].Name
		}
	}
	return failures
}

// chooseNames returns a list of names such that every instance matches one of them. It reuses names
// from t.New, and adds to t.New the names that it has to create. Each returned name has an example
// among the instances.
func (t *Triage) chooseNames(instances []Instance) []string {
	names := slices.DeleteFunc(slices.Clone(t.New), func(name string) bool {
		return !hasExample(instances, name)
	})
	for {
		unnamed := slices.DeleteFunc(slices.Clone(instances), func(in Instance) bool {
			return t.bestMatchAmongNew(in, names) != ""
		})
		if len(unnamed) == 0 {
			return names
		}
		name := t.proposeName(unnamed).String()
		names, t.New = append(names, name), append(t.New, name)
	}
}

func hasExample(instances []Instance, name string) bool {
	return slices.ContainsFunc(instances, func(in Instance) bool { return in.isExampleOf(name) })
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

// proposeName returns a name for the symptom of the first unnamed instance. Among the instances
// with that symptom, the name is chosen to match the one with the fewest possible kinds of fault.
// The name has at most one kind of fault, because a needless kind would make the same bug look new
// in the next hunt.
func (t *Triage) proposeName(unnamed []Instance) Signature {
	s := Signature{Symptom: unnamed[0].String()}
	if t.AlwaysNameWorkload {
		s.Workload = unnamed[0].Workload
	}

	alike := slices.DeleteFunc(slices.Clone(unnamed), func(in Instance) bool {
		return in.String() != s.Symptom || t.AlwaysNameWorkload && in.Workload != s.Workload
	})
	first := slices.MinFunc(alike, func(a, b Instance) int { return len(a.Possible) - len(b.Possible) })
	kinds := slices.DeleteFunc(slices.Clone(first.Possible), func(kind string) bool {
		return !hasExample(alike, Name(s.Symptom, []string{kind}))
	})
	elsewhere := func(in Instance) bool { return len(in.Possible) == 0 && in.Workload != first.Workload }
	switch {
	case symptomWithSite.MatchString(s.Symptom):
	case len(kinds) > 0:
		s.Kinds = []string{likeliestCause(kinds, alike)}
	case t.WorkloadIfFaultFree && !slices.ContainsFunc(alike, elsewhere):
		s.Workload = first.Workload
	}
	return s
}
