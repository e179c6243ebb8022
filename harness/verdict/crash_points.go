package verdict

import (
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
)

// crashPointCoverageGaps returns a doubt if faults were aimed at crash points, and no node reached
// any of these points. A single missed point is no reason for doubt, because the node is then
// killed at a random instant. But a function that the program lacks can never be reached.
//
// A point does not count if the fault lacked the writes that it waited for. limits says which points
// the faults may not have found or tested.
func crashPointCoverageGaps(records []harness.FaultRecord) (doubts doubt.List, limits []string) {
	crashed, reached, writesFiles, idle := false, false, false, ""
	for _, r := range records {
		e := r.Evidence
		if e.MissingFunction != "" {
			doubts.Add(doubt.DataNotReached, fmt.Sprintf(
				"fault %s missed its crash point: the store's program has no function %s", r.Fault.ID, e.MissingFunction))
			return doubts, nil
		}
		if r.Fault.Point != nil && !r.Fault.Does(harness.DropsUnsynced) {
			limits = append(limits, e.Untested...)
		}

		crashed = crashed || r.Fault.Point != nil && e.IsVerified()
		writesFiles = writesFiles || len(e.Passed) > 0
		if r.Fault.Does(harness.AwaitsWrites) && e.Idle != "" {
			idle = fmt.Sprintf("crash=%s had faults in which %s: try crash=each", r.Fault.Name, e.Idle)
		} else {
			reached = reached || e.Reached != nil
		}
	}

	switch {
	case idle != "" && !reached:
		doubts.Add(doubt.FaultWithoutTarget, idle)
	case idle != "":
		limits = append(limits, idle)
	case !crashed || reached:
	case writesFiles:
		doubts.Add(doubt.MissingEvent, "no node came to a crash point, although the store writes files: raise --time")
	default:
		doubts.Add(doubt.DataNotReached, "no node came to a crash point: if the store writes files, set \"data\" in "+
			"the target file to their directory")
	}

	slices.Sort(limits)
	return doubts, slices.Compact(limits)
}
