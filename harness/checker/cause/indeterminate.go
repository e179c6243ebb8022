package cause

import (
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/calls"
)

// finalStateKinds lists the kinds of anomalies for which [AddIndeterminateWrites] may put its
// sentence third in the explanation instead of at the end. Reports lead with the first sentences,
// and for these kinds there is room among them for a likely trigger.
var finalStateKinds = strings.Fields("lost-write lost-element lost-count resurrected buried-write")

// AddIndeterminateWrites adds the indeterminate writes of an anomaly's key to the anomaly's Story
// and Ops. Such writes prove nothing, but a write that was interrupted halfway is often the
// trigger.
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

	if len(writes) == 0 {
		return
	}

	from := max(0, min(earlier, len(writes)-namedFaultsMax))
	var named []string
	for _, c := range writes[from:min(from+namedFaultsMax, len(writes))] {
		named = append(named, story.Op(*c.Inv)+" at "+story.Time(c.Inv.Time))
		if !slices.Contains(a.Ops, c.Inv.Index) {
			a.Ops = append(a.Ops, c.Inv.Index)
		}
	}

	if more := len(writes) - len(named); more > 0 {
		named = append(named, fmt.Sprintf("and %d more", more))
	}

	at := len(a.Story)
	for at > 1 && strings.HasPrefix(a.Story[at-1], label.NotePrefix) {
		at--
	}

	if slices.Contains(finalStateKinds, a.Kind) && at > 2 && a.Cause == "" {
		at = 2
	}
	a.Story = slices.Insert(slices.Clip(a.Story), at, fmt.Sprintf("The key had %s with an unknown outcome: %s.",
		story.Count(len(writes), "write", "writes"), strings.Join(named, ", ")))
}
