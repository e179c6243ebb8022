package library

import (
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/checker/register"
	"cartwheel/workloads"
)

// partitionsForListing is small, because a listing reads every partition and a run lists often.
const partitionsForListing = 16

// Presets returns the workloads of the client library.
func Presets() []harness.Workload {
	return workloads.Presets(harness.Workload{Replay: Replay}, []harness.Workload{
		// Half of the keys are in the bucket "owners", whose quorums count only owners. Every read
		// there must show all acknowledged writes. For the other keys, only the final reads must.
		{
			Name: "library",
			Doc: "the client library's carts, sets, counters and registers: no acknowledged " +
				"write is lost, and replicas converge",
			Generator: Generator,
			Checkers:  checkers(),
		},
		{
			Name:      "listed",
			Doc:       "keys are written, deleted and listed by prefix: a successful listing shows every acknowledged key",
			Store:     harness.StoreOptions{Partitions: partitionsForListing},
			Generator: singleKindGenerator(kindListed),
			Checkers:  listingCheckers(datatype.Contents(true)),
		},
		{
			Name:      "expiring",
			Doc:       "the same with keys that live for 5 s: none expires early or outlives its TTL",
			Store:     harness.StoreOptions{Partitions: partitionsForListing, TombstoneInterval: 2 * time.Second},
			Generator: singleKindGenerator(kindExpiring),
			Checkers:  listingCheckers(checker.ExpiringContents(5 * time.Second)),
		},
	})
}

// listingCheckers returns the checkers of the workloads that list keys.
func listingCheckers(contents harness.Checker) []harness.Checker {
	return append(index.Share(checker.Under(checker.Claims{Mode: checker.Sloppy},
		checker.Convergence(), checker.Audits())...), checker.ExceptAfterDiskLoss(checker.WithFinalReads(contents)))
}

func checkers() []harness.Checker {
	all := index.Share(
		checker.Under(checker.Claims{Mode: checker.Sloppy}, checker.Convergence(), checker.Audits())...)
	add := func(name string, strict bool, c harness.Checker, kinds ...string) {
		keys := func(key string) bool {
			return strings.HasPrefix(key, ownersBucket) == strict && slices.Contains(kinds, keyKind(key))
		}
		all = append(all, checker.ForKeys(name, keys, checker.ExceptAfterDiskLoss(c)))
	}

	add("contents", false, checker.OnlyFinalReads(datatype.Contents(false)), kindCarts, kindSets)
	add("contents-owners", true, checker.WithFinalReads(datatype.Contents(true)), kindCarts, kindSets)
	add("tally", false, checker.OnlyFinalReads(datatype.StoreCounter()), kindSums, kindCounters)
	add("tally-owners", true, checker.WithFinalReads(datatype.StoreCounter()), kindSums, kindCounters)
	add("register-owners", true, checker.WithFinalReads(register.Register()), kindRegisters)
	return all
}
