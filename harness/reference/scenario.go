package reference

import (
	"cartwheel/harness"
	"cartwheel/workloads/anything"
)

// ScenarioWorkload has the checkers for the plain values of a scenario. It has no generator, because
// a script sends the requests.
const ScenarioWorkload = "scenario"

func scenarioWorkload() harness.Workload {
	w := harness.Workload{
		Name:        ScenarioWorkload,
		Doc:         "a script sends the requests and injects the faults",
		Read:        harness.ReadOptions{R: 2},
		Write:       harness.WriteOptions{W: 2},
		Checkers:    anything.Bulk().Checkers,
		IfCollected: anything.Bulk().IfCollected,
	}
	w.Invoke = w.Perform
	return w
}
