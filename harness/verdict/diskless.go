package verdict

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
)

// disklessRemarks says what the kills of a store without a disk can and cannot show.
func disklessRemarks(res harness.Result) []string {
	var killed []harness.NodeID
	for _, r := range res.Faults {
		if r.Fault.Diskless {
			killed = append(killed, r.Fault.Nodes...)
		}
	}
	slices.Sort(killed)

	switch killed = slices.Compact(killed); {
	case len(killed) > 1:
		return []string{"the store has no disk, so the kills of " + story.Nodes(killed) +
			" may have destroyed all copies of a key, which no such store survives"}
	case len(killed) == 1 && len(res.Plan.Nodes) > 1:
		return []string{"only " + story.Nodes(killed) + " was killed, because the store has no disk; " +
			"other seeds and hunts kill the other nodes"}
	}
	return nil
}
