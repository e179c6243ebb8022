package availability

import (
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
)

const (
	// calmAfter is the time after a fault in which nodes may still avoid each other.
	calmAfter = 6 * time.Second
	// calmTakes is far more than some round trips and syncs take in the simulation, and less than
	// the time after which a node gives up on another.
	calmTakes = 200 * time.Millisecond
	// faultTakes is enough to ask stand-ins in turn, and less than the timeout of a call.
	faultTakes = 950 * time.Millisecond
)

// detour says how a request that was served needed more of what a store has for faults than these
// called for; "" if it did not. Stand-ins and timeouts hide many bugs from every other checker.
func (m *model) detour(r request, at *timeline.Reach) string {
	if !harness.Simulated(m.plan.World) || r.done.Kind != harness.OK || r.done.Meta == nil ||
		!m.blameless(r) ||
		!r.inv.IsWrite() && len(r.inv.Context) > 0 { // a session may have to wait, and asks all
		return ""
	}
	took := r.done.Time - r.inv.Time
	if !m.timeline.FaultFree(r.inv.Time-calmAfter, r.done.Time) {
		if took > faultTakes && !at.Uncertain && !m.plan.Store.Routed && !r.done.Meta.Forwarded &&
			m.asked(r.inv).Read.Repair != "blocking" && m.mustServe(r.inv, at) &&
			m.timeline.Unchanged(r.inv.Time, r.done.Time, 0) {
			return fmt.Sprintf("took %v, although enough nodes were in reach",
				took.Round(time.Millisecond))
		}
		return ""
	}
	if took > calmTakes {
		return fmt.Sprintf("took %v without any fault", took.Round(time.Millisecond))
	}
	if slices.ContainsFunc(r.done.Meta.Replies, func(a harness.Reply) bool {
		return a.For != "" || slices.Contains([]string{"failed", "timeout", "skipped"}, a.State)
	}) {
		return "went around an owner without any fault"
	}
	return ""
}

func (m *model) tellDetour(r request, how string) harness.Anomaly {
	out := m.anomaly(r)
	out.Story = []string{
		fmt.Sprintf("%s of key %s, called at %s, %s.", story.Subject(r.inv), r.inv.Key,
			story.Time(r.inv.Time), how),
		"The store reported: " + story.Replies(r.done.Meta) + ".",
	}
	return out
}
