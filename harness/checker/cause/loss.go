package cause

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
)

// namedFaultsMax is how many faults an anomaly names during a write, and how many after it.
const namedFaultsMax = 3

// A LostWriteTimes has the times of a lost write.
type LostWriteTimes struct {
	Sent, Acked time.Duration
	LastSeenAt  time.Duration  // when the last read that showed the write began; 0: no read did
	MissedAt    time.Duration  // when the next read, which missed the write, ended
	Coordinator harness.NodeID // the node that got the write; optional
	Replicas    Replicas       // faults that did not affect these nodes are left out
}

// AttributeToFaults sets a.Faults to the faults that may have caused the loss.
func (l LostWriteTimes) AttributeToFaults(a *harness.Anomaly, faults []timeline.Window) {
	if len(faults) == 0 {
		return
	}

	a.Faults = []string{}
	faults = l.Replicas.RelevantFaults(faults)
	for _, w := range faults {
		if DestroysData(w.Fault) && earliestEffect(w) <= l.MissedAt && w.To >= max(l.Sent, l.LastSeenAt) {
			a.Near = append(a.Near, w.Fault.ID) // even if a.Faults does not name this fault
		}
	}

	named, lateDelays := l.selectSuspects(faults)
	for _, w := range named {
		a.Faults = append(a.Faults, w.Fault.ID)
	}

	// The delays stay possible causes for a hunt, which can try them.
	for _, w := range lateDelays {
		a.Near = append(a.Near, w.Fault.ID)
	}
}

// selectSuspects returns the first faults during the write and after it, and those for which
// [LostWriteTimes.isLateDelay] holds. All of them began before a read missed the write.
func (l LostWriteTimes) selectSuspects(faults []timeline.Window) (named, lateDelays []timeline.Window) {
	var during, after []timeline.Window
	replicatingFrom := max(l.Acked, l.LastSeenAt)
	for _, w := range faults {
		repeats := func(o timeline.Window) bool {
			isOtherNode := func(n harness.NodeID) bool { return !slices.Contains(o.Fault.Nodes, n) }
			return o.From > l.Acked && o.To >= l.LastSeenAt && o.Fault.Kind == w.Fault.Kind &&
				!slices.ContainsFunc(w.Fault.Nodes, isOtherNode)
		}

		held, since := nodesHeldAtPoint(w)
		switch {
		case earliestEffect(w) > l.MissedAt, w.To < l.Sent:
		case (w.From <= l.Acked || held != nil && since <= l.Acked) && len(during) < namedFaultsMax:
			during = append(during, w)
			if l.mayHoldUpCoordinator(w.Fault) {
				replicatingFrom = max(replicatingFrom, w.To)
			}
		case l.isLateDelay(w, replicatingFrom):
			lateDelays = append(lateDelays, w)
		case w.From > l.Acked && w.To >= l.LastSeenAt && len(after) < namedFaultsMax &&
			!slices.ContainsFunc(slices.Concat(during, after), repeats):
			after = append(after, w)
		}
	}
	return slices.Concat(during, after), lateDelays
}

// isLateDelay reports whether a fault has only held up messages or nodes, at a time when the write
// should have reached its replicas, and had ended when a read missed the write.
func (l LostWriteTimes) isLateDelay(w timeline.Window, replicatingFrom time.Duration) bool {
	onlyDelays := w.Fault.Shape != nil || w.Fault.Does(harness.BlocksLinks|harness.FreezesNodes|harness.HoldsThread)
	return onlyDelays && earliestEffect(w)-timeline.ReplicationTime > replicatingFrom && w.To < l.MissedAt
}

// mayHoldUpCoordinator is false for a partition that left all links of the write's coordinator open.
func (l LostWriteTimes) mayHoldUpCoordinator(f harness.Fault) bool {
	isOwn := func(link harness.Link) bool { return link.From == l.Coordinator || link.To == l.Coordinator }
	return l.Coordinator == "" || !f.Does(harness.BlocksLinks) || len(f.Links) == 0 ||
		slices.ContainsFunc(f.Links, isOwn)
}

// earliestEffect returns the earliest time at which a fault can have destroyed anything. A kill
// that waits for a running process to reach a point does no harm while it waits.
func earliestEffect(w timeline.Window) time.Duration {
	if p := w.Fault.Point; p != nil && !p.Starting && w.Fault.Does(harness.KillsNodes) {
		return w.From
	}
	return w.Evidence.Began()
}
