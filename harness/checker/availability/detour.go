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
	// calmTakes is the latency limit without faults. It is far above a few simulated round trips
	// and syncs, and below the time after which a node gives up on a peer.
	calmTakes = 200 * time.Millisecond
	// faultTakes is the latency limit during faults. It is enough to try fallback nodes in turn,
	// and below the timeout of a call.
	faultTakes = 950 * time.Millisecond
)

// detour describes how a successful request was slower, or used more fallback nodes, than the
// active faults justify. It returns "" for a normal request. Fallback nodes and timeouts mask many
// bugs from all other checkers.
func (m *model) detour(r request, at *timeline.Reach) string {
	if !harness.Simulated(m.plan.World) || r.done.Kind != harness.OK || r.done.Meta == nil ||
		!m.blameless(r) ||
		!r.inv.IsWrite() && len(r.inv.Context) > 0 { // a session read may wait for all nodes
		return ""
	}
	took := r.done.Time - r.inv.Time
	if !m.timeline.FaultFree(r.inv.Time-calmAfter, r.done.Time) {
		if took > faultTakes && !at.Uncertain && !m.plan.Store.Routed && !r.done.Meta.Forwarded &&
			m.optionsOf(r.inv).Read.Repair != "blocking" && m.mustServe(r.inv, at) &&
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
		return "bypassed an owner without any fault"
	}
	return ""
}

func (m *model) explainDetour(r request, how string) harness.Anomaly {
	out := m.anomaly(r)
	out.Story = []string{
		fmt.Sprintf("%s of key %s, called at %s, %s.", story.Subject(r.inv), r.inv.Key,
			story.Time(r.inv.Time), how),
		"The store reported: " + story.Replies(r.done.Meta) + ".",
	}
	return out
}
