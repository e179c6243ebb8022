package checker

import (
	"cartwheel/harness"
	"cartwheel/harness/checker/availability"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/register"
	"cartwheel/harness/checker/replica"
)

// A checkerEntry registers a checker under its name.
type checkerEntry struct {
	name   string
	models string // the [Models] that use it, separated by spaces; workloads do not use this
	build  func() harness.Checker
	needs  string // what a history must contain for the checker to apply
}

// checkerTable lists the checkers. The checkers of a model run in this order.
var checkerTable = []checkerEntry{
	{"register", "register cas-register", register.Register, "gets and puts or compare-and-sets"},
	{"set", "set", datatype.ConvergentSet, "adds of unique elements, and gets"},
	{"contents", "", newContentsChecker, "adds and removes of unique elements, and gets"},
	{"tally", "counter", datatype.StoreCounter, "adds of numbers, and gets"},
	{"eventual-counter", "eventual-counter", newEventualCounterChecker, "adds of numbers, and final reads"},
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
	{"episodes", "", datatype.ModelTests, "episodes"},
	{"contexts", "", causality.Contexts, "writes with contexts"},
	{"counter", "", datatype.SiblingCounter, "increments of siblings, and gets"},
	{"linearizable", "", newLinearizableChecker, "gets, and puts of unique values"},
	{"zones", "", register.Zones, "gets, and puts of unique values"},
	{"availability", "", availability.Availability, "requests, and the run's plan to check them"},
}

func newContentsChecker() harness.Checker { return datatype.Contents(true) }

func newEventualCounterChecker() harness.Checker { return WithFinalReads(datatype.EventualCounter()) }

func newLinearizableChecker() harness.Checker { return register.Linearizable(register.Budget{}) }

// All returns the checkers by name, with their default budgets and no claims about the store.
func All() map[string]harness.Checker {
	all := make(map[string]harness.Checker)
	for _, e := range checkerTable {
		all[e.name] = withBasicGuarantees(e.build())
	}
	return all
}

// withBasicGuarantees configures a checker to enforce only what every Dynamo-style store
// guarantees.
func withBasicGuarantees(c harness.Checker) harness.Checker { return Under(Claims{}, c)[0] }
