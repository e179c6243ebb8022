package checker

import (
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/availability"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/register"
	"cartwheel/harness/checker/replica"
)

// A row registers a checker under its name.
type row struct {
	name   string
	models string // the [Models] that use it, separated by spaces; workloads do not use this
	build  func() harness.Checker
	needs  string // what a history must contain for the checker to apply
}

// table lists the checkers. The checkers of a model run in this order.
var table = []row{
	{"register", "register cas-register", register.Register, "gets and puts or compare-and-sets"},
	{"set", "set", datatype.Set, "adds of unique elements, and gets"},
	{"contents", "", contents, "adds and removes of unique elements, and gets"},
	{"tally", "counter", datatype.StoreCounter, "adds of numbers, and gets"},
	{"eventual-counter", "eventual-counter", eventualCounter, "adds of numbers, and final reads"},
	{"list-append", "list-append", datatype.List, "appends of unique elements, and gets"},
	{"staleness", "2-atomic-register", register.Staleness, "gets, and puts of unique values"},
	{"elements", "cart", datatype.Elements, "adds to carts, and final reads"},
	{"sanity", "2-atomic-register mvr cart", causality.Sanity, "answers"},
	{"lost-writes", "mvr cart", replica.LostWrites, "acknowledged writes, and final reads"},
	{"convergence", "mvr cart", replica.Convergence, "final reads of two replicas"},
	{"recency", "mvr", causality.Recency, "gets with known contexts"},
	{"sessions", "mvr", causality.Sessions, "gets with known contexts"},
	{"causal", "mvr", causality.Causal, "gets with known contexts"},
	{"mvr", "mvr", causality.MVR, "a key of which all contexts are known"},
	{"siblings", "mvr cart", causality.Siblings, "gets"},
	{"copies", "", replica.Copies, "reads of nodes' own copies"},
	{"audits", "", replica.Audits, "audits"},
	{"progress", "", replica.Progress, "a wait for the store after the load"},
	{"episodes", "", datatype.Episodes, "episodes"},
	{"contexts", "", causality.Contexts, "writes with contexts"},
	{"counter", "", datatype.SiblingCounter, "increments of siblings, and gets"},
	{"linearizable", "", linearizable, "gets, and puts of unique values"},
	{"zones", "", register.Zones, "gets, and puts of unique values"},
	{"availability", "", availability.Availability, "requests, and the run's plan to check them"},
}

func contents() harness.Checker { return datatype.Contents(true) }

func eventualCounter() harness.Checker { return WithFinalReads(datatype.EventualCounter()) }

func linearizable() harness.Checker { return register.Linearizable(register.Budget{}) }

// Names lists the checkers that [Named] knows, sorted.
func Names() []string {
	names := make([]string, len(table))
	for i, r := range table {
		names[i] = r.name
	}
	slices.Sort(names)
	return names
}

// Named returns a checker with its default budget and no claims about the store. The error for an
// unknown name lists the known ones.
func Named(name string) (harness.Checker, error) {
	for _, r := range table {
		if r.name == name {
			return unclaimed(r.build()), nil
		}
	}
	return nil, fmt.Errorf("no checker %q: there are %s", name, strings.Join(Names(), ", "))
}

// unclaimed configures a checker to enforce only what every Dynamo-style store guarantees.
func unclaimed(c harness.Checker) harness.Checker { return Under(Claims{}, c)[0] }
