package counter

import (
	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/event"
	"cartwheel/harness/checker/index"
	"cartwheel/workloads"
)

// Presets returns the counter and its variant. Quorums are sloppy with R = W = 2, so that both
// sides of a partition can count. All guarantees that hold then are checked.
func Presets() []harness.Workload {
	counter := harness.Workload{
		Read:      harness.ReadOptions{R: 2},
		Write:     harness.WriteOptions{W: 2},
		Generator: Generator,
		Replay:    Replay,
		Checkers: index.Share(checker.Under(checker.Claims{Mode: checker.Sloppy},
			checker.Counter(), checker.LostWrites(), checker.Convergence(), checker.Copies(),
			checker.Sanity(),
			checker.Recency(), checker.Sessions(), checker.Causal(), checker.MVR(),
			checker.Siblings(), checker.Availability(),
		)...),
		Events: []harness.Event{event.Hinted(), event.SiblingsMerged(), event.ClientPartitioned()},
	}
	return workloads.Presets(counter, []harness.Workload{
		{
			Name: "counter",
			Doc:  "clients read a counter, merge its siblings and write it back: no acknowledged increment is lost",
		},
		{
			Name:          "counter-lww",
			Doc:           "the counter with last-write-wins: expected to lose acknowledged increments",
			Control:       true,
			Generator:     bucketGenerator("lww/"),
			LastWriteWins: true,
			Events:        []harness.Event{event.Hinted()},
		},
	})
}

// Workload returns "counter" of [Presets].
func Workload() harness.Workload { return workloads.MustFindPreset(Presets(), "counter") }
