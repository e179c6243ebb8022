package reference

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/workloads/anything"
	"cartwheel/workloads/cart"
	"cartwheel/workloads/counter"
	"cartwheel/workloads/library"
	"cartwheel/workloads/register"
	"cartwheel/workloads/session"
)

// Workloads returns all workloads, with the checkers that every run has. Seeds draw from this
// list, so its order decides what a seed runs.
func Workloads() []harness.Workload {
	all := slices.Concat(
		cart.Presets(),
		counter.Presets(),
		register.Presets(),
		session.Presets(),
		library.Presets(),
		[]harness.Workload{anything.Workload(), anything.Episodes()},
	)
	for i := range all {
		w := &all[i]
		if w.Checkers = withCommon(w.Checkers); w.IfCollected != nil {
			w.IfCollected = withCommon(w.IfCollected)
		}
	}
	return all
}

// withCommon adds to a workload's checkers what all runs have.
func withCommon(own []harness.Checker) []harness.Checker {
	all := append(slices.Clone(own), checker.Progress())
	for i, c := range all {
		if slices.Contains(ofAnswers, c.Name()) {
			all[i] = checker.Outliving(c)
		}
	}
	return all
}

// ofAnswers are the checkers that compare answers with what was acknowledged before.
var ofAnswers = []string{
	"causal", "linearizable", "mvr", "recency", "sessions", "staleness", "zones",
}
