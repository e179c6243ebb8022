package result

import (
	"cmp"
	"maps"
	"slices"

	"cartwheel/harness"
)

// mergeLoggedEvents adds up the counts in two lists of events, and returns a new list that is
// sorted by name. The result omits the log file and line of each event, because a hunt does not
// keep the logs of all runs.
func mergeLoggedEvents(a, b []harness.LoggedEvent) []harness.LoggedEvent {
	sum := map[string]harness.LoggedEvent{}
	for _, more := range slices.Concat(a, b) {
		e := sum[more.Name]
		e.Name, e.Count = more.Name, e.Count+more.Count
		for kind, n := range more.Under {
			increment(&e.Under, kind, n)
		}
		sum[e.Name] = e
	}
	return slices.SortedFunc(maps.Values(sum), func(a, b harness.LoggedEvent) int {
		return cmp.Compare(a.Name, b.Name)
	})
}
