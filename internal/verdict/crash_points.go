package verdict

import (
	"fmt"
	"slices"

	"cartwheel/harness"
)

// crashPointCoverageGaps returns a doubt if faults were aimed at crash points, and no node reached
// any of these points. A single missed point is no reason for doubt, because the node is then
// killed at a random instant. But a function that the program lacks can never be reached.
//
// limits says which points the faults may not have found.
func crashPointCoverageGaps(records []harness.FaultRecord) (doubts, limits []string) {
	crashed, reached, writesFiles := false, false, false
	for _, r := range records {
		e := r.Evidence
		if e.MissingFunction != "" {
			return []string{fmt.Sprintf("fault %s missed its crash point: the store's program has no function %s",
				r.Fault.ID, e.MissingFunction)}, nil
		}
		if r.Fault.Point != nil && !r.Fault.Does(harness.DropsUnsynced) {
			limits = append(limits, e.Untested...)
		}

		crashed = crashed || r.Fault.Point != nil && e.Proven()
		reached = reached || e.Reached != nil
		writesFiles = writesFiles || len(e.Passed) > 0
	}

	switch {
	case !crashed || reached:
	case writesFiles:
		doubts = []string{"no node came to a crash point, although the store writes files: raise --time"}
	default:
		doubts = []string{"no node came to a crash point: if the store writes files, set \"data\" in " +
			"the target file to their directory"}
	}

	slices.Sort(limits)
	return doubts, slices.Compact(limits)
}
