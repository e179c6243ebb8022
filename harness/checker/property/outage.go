package property

import (
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

type timeSpan struct{ from, to time.Duration }

func (s timeSpan) overlap(o timeSpan) time.Duration {
	return max(0, min(s.to, o.to)-max(s.from, o.from))
}

// An outage begins with its first failed request.
type outage struct {
	timeSpan
	askedAllBy time.Duration // until then, a node that had no request may have been able to serve
}

// findOutages returns the spans in which the store served no write, or no read. A span counts only
// if requests failed on every node: a store with one primary rejects writes on all other nodes.
func findOutages(requests batch.Requests, writes bool) (all []outage) {
	nodes := make(map[harness.NodeID]bool)
	lastIndex := 0
	for r := range requests.All() {
		nodes[r.Inv.Node] = true
		lastIndex = max(lastIndex, r.Done.Index)
	}

	var lastServed, askedAllBy time.Duration
	asked := make(map[harness.NodeID]time.Duration) // when each node's last request ended

	// A node gets no requests while its clients restart. idle records when such a gap began. If no
	// request to the node has failed since, the node may have been available throughout the gap, so
	// the gap does not count as part of an outage.
	idle := make(map[harness.NodeID]time.Duration)
	from, failed := timeline.Forever, make(map[harness.NodeID]bool)
	for r := range requests.ByCompletion() {
		ends := r.Served() && r.Inv.Changes == writes
		if !r.Served() {
			if !failed[r.Inv.Node] {
				askedAllBy = max(askedAllBy, r.Inv.Time)
			}
			from, failed[r.Inv.Node] = min(from, max(r.Inv.Time, lastServed)), true
			delete(idle, r.Inv.Node)
		} else if _, was := idle[r.Inv.Node]; !was && r.Inv.Time-asked[r.Inv.Node] >= outageDurationMin {
			idle[r.Inv.Node] = asked[r.Inv.Node]
		}

		if (ends || r.Done.Index == lastIndex) && len(failed) == len(nodes) {
			to := r.Done.Time
			if since, was := idle[r.Inv.Node]; was && ends {
				to = max(from, since)
			}
			all = append(all, outage{timeSpan{from, to}, askedAllBy})
		}

		asked[r.Inv.Node] = r.Done.Time
		if ends {
			lastServed, from = r.Done.Time, timeline.Forever
			clear(failed)
		}
	}
	return all
}
