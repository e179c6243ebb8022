package cause

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
)

// An EvidenceSpan is the time of one of the operations or incidents that show an anomaly.
type EvidenceSpan struct {
	From, To time.Duration
	Final    bool // a read after the load, whose time says nothing about the cause
}

// SetNearAndLaterFaults relates faults to an anomaly by time: it sets [harness.Anomaly.Near] and
// [harness.Anomaly.Later]. recovery is how long the store may still be affected after a fault has
// ended. proved says that the anomaly was a violation by the end of its last span, so that faults
// which began later cannot have caused it.
func SetNearAndLaterFaults(
	a *harness.Anomaly, spans []EvidenceSpan, proved bool, faults []timeline.Window, recovery time.Duration,
) {
	if len(spans) == 0 {
		return
	}

	first, last := spans[0].From, spans[0].To
	for _, s := range spans {
		first = min(first, s.From)
		last = max(last, s.To)
	}

	// Final reads alone do not say when the data changed, as for a key that an earlier run wrote.
	onlyFinal := !slices.ContainsFunc(spans, func(s EvidenceSpan) bool { return !s.Final })

	var near, before []string
	for _, w := range faults {
		id := w.Fault.ID
		affects := func(s EvidenceSpan) bool { return !s.Final && w.Begun <= s.To && s.From-recovery <= w.To }
		switch {
		case slices.Contains(a.Faults, id), slices.Contains(a.Near, id), slices.ContainsFunc(spans, affects):
			near = append(near, id)
		case proved && w.Begun > last:
			a.Later = append(a.Later, id)
		case onlyFinal && !proved && DestroysData(w.Fault):
			near = append(near, id)
		case w.Begun <= first:
			before = []string{id}
		}
	}

	a.Near = near
	if near == nil {
		// Fall back on the last fault before the anomaly, because effects such as a second primary
		// can last long after their fault.
		a.Near = before
	}
}

// DestroysData reports whether a fault can undo writes that were acknowledged long before it.
func DestroysData(f harness.Fault) bool { return timeline.LossOf(f) >= timeline.LosesUnsynced }
