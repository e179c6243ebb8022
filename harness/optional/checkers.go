package optional

import "cartwheel/harness"

// An IndexSharer is a checker that shares an index of the history with other checkers.
type IndexSharer interface {
	// WithOwnIndex returns a checker that builds its own index, for use on another history.
	WithOwnIndex() harness.Checker
}

// A MinimalExplainer is a checker whose evidence needs no search for a smaller counterexample.
type MinimalExplainer interface {
	ExplainsMinimally()
}

// A WorkloadChecker checks only the keys of one workload, in a run of several.
type WorkloadChecker interface {
	Workload() string
}

// A Wrapper is a checker that runs another one. A checker that may wrap one of package register
// must implement it, or the limits of "cartwheel check" do not reach that checker's search.
type Wrapper interface {
	// Rewrap returns a copy of the wrapper around change(inner).
	Rewrap(change func(inner harness.Checker) harness.Checker) harness.Checker
}
