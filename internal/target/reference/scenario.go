package reference

import (
	"cartwheel/harness"
	"cartwheel/harness/checker"
)

// ScenarioWorkload has the checkers for the plain values of a scenario. It has no generator, because
// a script sends the requests.
const ScenarioWorkload = "scenario"

func scenarioWorkload() harness.Workload {
	w := harness.Workload{
		Name:  ScenarioWorkload,
		Doc:   "a script sends the requests and injects the faults",
		Read:  harness.ReadOptions{R: 2},
		Write: harness.WriteOptions{W: 2},
		Checkers: withCommonCheckers(checker.ShareIndex(checker.Under(checker.Claims{Mode: checker.Sloppy},
			checker.LostWrites(), checker.Convergence(), checker.Audits(), checker.Sanity(), checker.Availability(),
		)...)),
	}
	w.Invoke = w.Perform
	return w
}
