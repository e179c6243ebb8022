package availability

import (
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/timeline"
)

const (
	// faultRecoveryTime is the time after a fault in which nodes may still avoid each other.
	faultRecoveryTime = 6 * time.Second
	// healthyLatencyMax is the latency limit without faults. It is far above a few simulated round
	// trips and syncs, and below the time after which a node gives up on a peer.
	healthyLatencyMax = 200 * time.Millisecond
	// faultLatencyMax is the latency limit during faults. It is enough to try fallback nodes in
	// turn, and below the timeout of a call.
	faultLatencyMax = 950 * time.Millisecond
)

// describeDelayOrFallback describes how a successful request was slower, or used more fallback
// nodes, than the active faults justify. It returns "" for a normal request. Fallback nodes and
// timeouts mask many bugs from all other checkers.
func (m *availabilityModel) describeDelayOrFallback(r calls.Call, at *timeline.Reach) string {
	if !harness.Simulated(m.plan.Backend) || r.Done.Kind != harness.OK || r.Done.Meta == nil ||
		!m.mustAcceptAsValid(r) || !r.Inv.IsWrite() && len(r.Inv.Context) > 0 { // a session read may wait for all nodes
		return ""
	}

	took := r.Latency()
	if !m.timeline.FaultFree(r.Inv.Time-faultRecoveryTime, r.Done.Time) {
		if took > faultLatencyMax && !at.Uncertain && !m.plan.Store.Routed && !r.Done.Meta.Forwarded &&
			r.Inv.Options(m.plan).Read.Repair != "blocking" && m.mustServe(*r.Inv, at) &&
			m.timeline.Unchanged(r.Inv.Time, r.Done.Time, 0) && !m.mayAwaitOwners(r) {
			return fmt.Sprintf("took %v, although enough nodes were in reach", took.Round(time.Millisecond))
		}
		return ""
	}

	if took > healthyLatencyMax {
		return fmt.Sprintf("took %v without any fault", took.Round(time.Millisecond))
	}
	if slices.ContainsFunc(r.Done.Meta.Replies, func(a harness.Reply) bool {
		return a.For != "" || slices.Contains([]string{"failed", "timeout", "skipped"}, a.State)
	}) {
		return "bypassed an owner without any fault"
	}
	return ""
}

// mayAwaitOwners reports whether a read that has found no value had to wait for owners, because the
// nodes had yet to detect that they are down.
func (m *availabilityModel) mayAwaitOwners(r calls.Call) bool {
	isValue := func(s harness.Sibling) bool { return !s.Tombstone }
	return !r.Inv.IsWrite() && !slices.ContainsFunc(r.Done.Siblings, isValue) &&
		!m.timeline.Stable(r.Inv.Time, r.Done.Time)
}

func explainDelayOrFallback(r calls.Call, detour string) harness.Anomaly {
	return anomalyOf(r,
		fmt.Sprintf("%s of key %s, called at %s, %s.",
			story.Subject(*r.Inv), r.Inv.Key, story.Time(r.Inv.Time), detour),
		"The store reported: "+story.Replies(r.Done.Meta)+".",
	)
}
