package optional

import "cartwheel/harness"

// An IndexSharer is a checker that shares an index of the history with other checkers.
type IndexSharer interface {
	// Alone returns a checker that builds its own index, for use on another history.
	Alone() harness.Checker
}

// A MinimalExplainer is a checker whose evidence needs no search for a smaller counterexample.
type MinimalExplainer interface {
	ExplainsMinimally()
}

// A WorkloadChecker checks only the keys of one workload, in a run of several.
type WorkloadChecker interface {
	Workload() string
}
