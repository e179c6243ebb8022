package reference

import (
	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/index"
	"cartwheel/workloads/anything"
	"cartwheel/workloads/kv"
)

// ScenarioWorkload has the checkers for the plain values of a scenario or an episode. It has no
// generator of a steady load.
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
	w.RoundsGenerator = kv.RoundsGenerator(harness.Terms{
		Model: harness.SiblingsKept, Can: []string{harness.Delete},
	})
	w.Invoke = w.Perform
	return w
}

// ReadRepairWorkload is [ScenarioWorkload] on a store that has only read repair. Keys that nobody reads
// stay different, so it does not compare replicas. Instead, a read must show what earlier reads have.
const ReadRepairWorkload = "scenario-read-repair"

func readRepairWorkload() harness.Workload {
	w := scenarioWorkload()
	w.Name, w.Doc = ReadRepairWorkload, "a script or an episode, with strict quorums and only read repair"
	w.Read.Strict, w.Read.Repair, w.Write.Strict = true, "blocking", true
	w.Store = harness.StoreOptions{NoAntiEntropy: true, HintBytes: 1}
	w.Checkers, w.IfCollected = index.Share(checker.Under(checker.Claims{Mode: checker.WriteBack},
		checker.Sanity(), checker.Audits(), checker.Recency(), checker.Availability())...), nil
	w.Invoke = w.Perform
	return w
}
