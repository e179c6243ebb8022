package anything

import (
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/index"
)

// Name is the workload's name.
const Name = "anything"

// Workload returns the workload "anything".
func Workload() harness.Workload {
	return harness.Workload{
		Name:        Name,
		Doc:         "any request with any options, on hot, cold and unusual keys; the seed chooses the mix",
		Generator:   Generator,
		Replay:      Replay,
		Invoke:      harness.Workload{}.Perform,
		Checkers:    checkers(false),
		IfCollected: checkers(true),
	}
}

// sloppyCheckers check plain values under any quorums.
func sloppyCheckers(collects bool) []harness.Checker {
	return index.Share(checker.Under(checker.Claims{Mode: checker.Sloppy, CollectsTombstones: collects},
		checker.Sanity(), checker.LostWrites(), checker.Convergence(), checker.Audits(), checker.Availability())...)
}

func checkers(collects bool) []harness.Checker {
	recency := checker.Under(checker.Claims{Mode: checker.Strict, CollectsTombstones: collects}, checker.Recency())
	return append(sloppyCheckers(collects), checker.ForKeys("recency", requiresFreshReads, recency[0]))
}

// freshReadKeyPrefix is the prefix of the keys whose reads must show every acknowledged write.
const freshReadKeyPrefix = "recent-"

func requiresFreshReads(key string) bool { return strings.HasPrefix(key, freshReadKeyPrefix) }
