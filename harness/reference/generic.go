package reference

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/workloads/kv"
)

// genericWorkloadNames lists the workloads of third-party stores that also run on the reference
// store. They are not among [Workloads], because that would change what each seed runs.
var genericWorkloadNames = []string{"scan", "ttl"}

// genericWorkload returns one of the generic workloads, with strict quorums.
func genericWorkload(name string) (harness.Workload, error) {
	w, err := kv.New(name, harness.Terms{
		Model:          harness.QuorumSiblings,
		TTLGranularity: 100 * time.Millisecond,
		Listings:       harness.Listings{Model: harness.Quorum, Ordered: true},
		Contexts:       true,
		Can:            []string{harness.Get, harness.Put, harness.Delete, harness.Scan, harness.PutTTL},
	})

	own := slices.DeleteFunc(w.Checkers, func(c harness.Checker) bool {
		return c.Name() != "listings" && c.Name() != "expiry"
	})
	w = harness.Workload{
		Name:      name,
		Doc:       w.Doc,
		Generator: w.Generator,
		Read:      harness.ReadOptions{R: 2, Strict: true},
		Write:     harness.WriteOptions{W: 2, Strict: true},
		// A listing reads every partition.
		Store:    harness.StoreOptions{Partitions: 16, TombstoneInterval: 2 * time.Second},
		Checkers: withCommonCheckers(append(own, checker.Convergence(), checker.Audits())),
	}
	w.Invoke = w.Perform
	return w, err
}
