package nemesis

import (
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/optional"
)

// forEachNode calls do for all nodes, concurrently or in their order, and returns the error of
// each. A simulation needs the order to stay deterministic.
func forEachNode(nodes []harness.NodeID, concurrently bool, do func(harness.NodeID) error) []error {
	errs := make([]error, len(nodes))
	var calls sync.WaitGroup
	for i, n := range nodes {
		if concurrently && len(nodes) > 1 {
			calls.Go(func() { errs[i] = do(n) })
		} else {
			errs[i] = do(n)
		}
	}

	calls.Wait()
	return errs
}

// startsInAnyOrder reports whether the cluster knows that its nodes may start concurrently.
func startsInAnyOrder(c harness.Killer) bool {
	starter, ok := c.(optional.ConcurrentStarter)
	return ok && starter.StartsInAnyOrder()
}
