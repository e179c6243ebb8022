package availability

import (
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
)

const (
	// calmAfter is the time after a fault in which nodes may still avoid each other.
	calmAfter = 6 * time.Second
	// calmTakes is far more than some round trips and syncs take in the simulation, and less than
	// the time after which a node gives up on another.
	calmTakes = 200 * time.Millisecond
)

// detour says how a request that was served needed what a store has for faults, although there was
// none; "" if it did not. Stand-ins and timeouts hide many bugs from every other checker.
func (m *model) detour(r request) string {
	if !simulated(m.plan) || r.done.Kind != harness.OK || r.done.Meta == nil ||
		!m.timeline.FaultFree(r.inv.Time-calmAfter, r.done.Time) || !m.blameless(r) ||
		!r.inv.IsWrite() && len(r.inv.Context) > 0 { // a session may have to wait, and asks all
		return ""
	}
	if took := r.done.Time - r.inv.Time; took > calmTakes {
		return fmt.Sprint("took ", took.Round(time.Millisecond))
	}
	if slices.ContainsFunc(r.done.Meta.Replies, func(a harness.Reply) bool {
		return a.For != "" || slices.Contains([]string{"failed", "timeout", "skipped"}, a.State)
	}) {
		return "went around an owner"
	}
	return ""
}

func (m *model) tellDetour(r request, how string) harness.Anomaly {
	out := m.anomaly(r)
	out.Story = []string{
		fmt.Sprintf("%s of key %s, called at %s, %s.", story.Subject(r.inv), r.inv.Key,
			story.Time(r.inv.Time), how),
		fmt.Sprintf("There was no fault then, or in the %v before. The store says: %s.", calmAfter,
			story.Replies(r.done.Meta)),
	}
	return out
}
