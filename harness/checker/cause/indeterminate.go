package cause

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/history/calls"
)

// AddIndeterminateWrites adds the nearest indeterminate writes of an anomaly's key to its Ops. Such
// writes prove nothing, but a write that was interrupted halfway is often the trigger.
func AddIndeterminateWrites(a *harness.Anomaly, all []calls.Call) {
	if a.Key == "" || len(a.Ops) == 0 || len(a.Story) == 0 {
		return
	}

	first, last := slices.Min(a.Ops), slices.Max(a.Ops)
	var writes []calls.Call
	earlier := 0 // how many of the writes had ended before the anomaly's first operation
	for _, c := range all {
		if c.Inv.Key == a.Key && c.Inv.Changes() && c.Done.Kind == harness.Info && c.Inv.Index < last {
			writes = append(writes, c)
			if c.Completed() && c.Done.Index < first {
				earlier++
			}
		}
	}

	from := max(0, min(earlier, len(writes)-namedFaultsMax))
	for _, c := range writes[from:min(from+namedFaultsMax, len(writes))] {
		if !slices.Contains(a.Ops, c.Inv.Index) {
			a.Ops = append(a.Ops, c.Inv.Index)
		}
	}
}
