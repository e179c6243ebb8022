package result

import (
	"fmt"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
)

// Points counts how many faults have held a thread of the store at each crash point. A crash point
// is a system call or the entry of a function, see [harness.Point]. The keys are the points' names.
type Points struct {
	// Calls has a count of 0 for a point that the store has reached, but at which no fault has held
	// a thread.
	Calls     map[string]int `json:"calls,omitempty"`
	Functions map[string]int `json:"functions,omitempty"`
	// Together has the points of Calls, but counts only the faults that crashed the nodes together.
	// After any other fault, the remaining replicas can hide a loss. Earlier releases leave it empty.
	Together map[string]int `json:"together,omitempty"`
}

func (p *Points) addEvidence(e harness.Evidence, crashedTogether bool) {
	for _, name := range e.Passed {
		increment(&p.Calls, name, 0)
		increment(&p.Together, name, 0)
	}
	switch at := e.Reached; {
	case at == nil || at.Function == harness.AnyPoint:
	case at.Function != "":
		increment(&p.Functions, at.Function, 1)
	default:
		increment(&p.Calls, at.String(), 1)
		if crashedTogether {
			increment(&p.Together, at.String(), 1)
		}
	}
}

func (p *Points) merge(more Points) {
	for name, n := range more.Calls {
		increment(&p.Calls, name, n)
	}
	for name, n := range more.Together {
		increment(&p.Together, name, n)
	}
	for name, n := range more.Functions {
		increment(&p.Functions, name, n)
	}
}

// Untried lists the points at system calls that the store has reached, but at which no fault has
// held a thread.
func (p Points) Untried() []string { return namesWithoutCount(p.Calls) }

// UntriedTogether lists the points at which no fault has crashed the nodes together.
func (p Points) UntriedTogether() []string { return namesWithoutCount(p.Together) }

func namesWithoutCount(counts map[string]int) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(counts)), func(name string) bool { return counts[name] > 0 })
}

// String summarizes the points: "31 of 34 crash points tried, and 12 functions". It is empty if
// there are none.
func (p Points) String() string {
	functions := story.Count(len(p.Functions), "function", "functions")
	switch {
	case len(p.Calls) == 0 && len(p.Functions) == 0:
		return ""
	case len(p.Calls) == 0:
		return "threads held in " + functions
	}
	s := fmt.Sprintf("%d of %d crash points tried", len(p.Calls)-len(p.Untried()), len(p.Calls))
	if len(p.Functions) > 0 {
		s += ", and " + functions
	}
	return s
}
