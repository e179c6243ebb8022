package failure

import (
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/checker/cause"
)

const unrecovered = "unrecovered"

// A Failure is an instance that stands for all those of a run with the same name.
type Failure struct {
	Instance
	Name  string // of a known one: the first name of its entry
	Known bool
	// Unsure is set if the kind of fault in the name is only the likeliest of several, or if a
	// known failure that needs no fault came after one.
	Unsure bool
	// Beside is the name of another failure of the run that probably has the same cause.
	Beside string
}

// A Triage sorts the anomalies of runs into known and new failures. It is not safe for concurrent
// use.
type Triage struct {
	Known Known
	// New has the names of the new failures so far. Later instances get them if they match, so
	// that a list with these names makes all the runs known.
	New []string
	// Workloads limits a failure without faults to its workload, if only one has shown it. No
	// control run can leave out its cause, so it would hide that symptom everywhere.
	Workloads bool
}

// Sort returns the failures of a run, in the order of its report.
func (t *Triage) Sort(instances []Instance) (failures []Failure) {
	instances = withoutEffects(instances)
	known := t.Known.Names()
	for {
		open := slices.DeleteFunc(slices.Clone(instances), func(in Instance) bool {
			return in.Among(known) != "" || in.Among(t.New) != ""
		})
		if len(open) == 0 {
			break
		}
		t.New = append(t.New, t.propose(open).String())
	}
	for _, in := range instances {
		listed := in.Among(known)
		f := Failure{Instance: in, Name: t.Known.EntryOf(listed), Known: listed != ""}
		f.Unsure = strings.Contains(listed, withoutFaults) && len(in.Possible) > 0
		if !f.Known {
			f.Name = in.Among(t.New)
			f.Unsure = len(Parse(f.Name).Kinds) > 0 && len(in.Possible) > 1
		}
		same := func(other Failure) bool { return other.Name == f.Name }
		if i := slices.IndexFunc(failures, same); i >= 0 {
			failures[i].Unsure = failures[i].Unsure && f.Unsure
			continue
		}
		if i := slices.IndexFunc(failures, f.follows); i >= 0 {
			f.Beside = failures[i].Name
		}
		failures = append(failures, f)
	}
	return failures
}

// Mentions reports whether a known or new failure has a symptom or its cause, under any faults.
func (t *Triage) Mentions(symptom string) bool {
	return t.Known.Mentions(symptom) || mentions(t.New, symptom)
}

// follows reports whether the evidence ties a failure to another: both are about the same write, or
// a node did not recover from an exit. The same kind of fault is no such evidence.
func (f Failure) follows(other Failure) bool {
	sameWrite := f.Key != "" && f.Element != "" && f.Key == other.Key && f.Element == other.Element
	return sameWrite || f.Kind == unrecovered && !f.AllRunning && other.Checker == "crashes"
}

// propose returns a name for the first symptom of some instances. It matches the one that rules out
// the most faults. It never has several kinds of fault: with a needless one, the same bug would be
// new in the next hunt.
func (t *Triage) propose(open []Instance) Signature {
	s := Signature{Symptom: open[0].String()}
	alike := slices.DeleteFunc(slices.Clone(open), func(in Instance) bool {
		return in.String() != s.Symptom
	})
	first := slices.MinFunc(alike, func(a, b Instance) int {
		return len(a.Possible) - len(b.Possible)
	})
	elsewhere := func(in Instance) bool {
		return len(in.Possible) == 0 && in.Workload != first.Workload
	}
	switch {
	case located.MatchString(s.Symptom):
	case len(first.Possible) > 0:
		s.Kinds = []string{likeliest(first.Possible, alike)}
	case t.Workloads && !slices.ContainsFunc(alike, elsewhere):
		s.Workload = first.Workload
	}
	return s
}

// A suspicion says how strongly some instances point at a kind of fault. Each field only decides a
// tie of those before it.
type suspicion struct {
	near      int // instances to which it was near
	destroyed int // of those, losses for which it may have destroyed the data
	moved     int // the same as near for a membership change: the faults aimed at it also run alone
	active    int // instances during which it was active
	closest   int // instances in which it came last before a read, or first after a write
}

func (s suspicion) compare(o suspicion) int {
	return slices.Compare([]int{s.near, s.destroyed, s.moved, s.active, s.closest},
		[]int{o.near, o.destroyed, o.moved, o.active, o.closest})
}

func suspicionOf(kind string, instances []Instance) (s suspicion) {
	for _, in := range instances {
		near := slices.DeleteFunc(slices.Clone(in.faults), func(f harness.Fault) bool {
			return !slices.Contains(in.Near, f.ID)
		})
		otherKind := func(f harness.Fault) bool { return Kind(f) != kind }
		own := slices.DeleteFunc(slices.Clone(near), otherKind)
		if len(own) == 0 {
			continue
		}
		s.near++
		if !cause.Certain(in.Kind) && slices.ContainsFunc(own, destroys) {
			s.destroyed++
		}
		if own[0].Does(harness.ChangesMembers) {
			s.moved++
		}
		active := func(f harness.Fault) bool { return slices.Contains(in.Faults, f.ID) }
		if slices.ContainsFunc(own, active) {
			s.active++
		}
		if cause.Certain(in.Kind) {
			slices.Reverse(near)
		}
		if Kind(near[max(0, slices.IndexFunc(near, active))]) == kind {
			s.closest++
		}
	}
	return s
}

func destroys(f harness.Fault) bool { return f.Does(harness.DropsUnsynced) || f.LeavesDamage() }

// likeliest returns the kind of fault that some instances point at most.
func likeliest(kinds []string, instances []Instance) string {
	return slices.MaxFunc(kinds, func(a, b string) int {
		return suspicionOf(a, instances).compare(suspicionOf(b, instances))
	})
}
