package cause

import (
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
)

// namedFaultsMax is how many faults an explanation names during a write, and how many after it.
const namedFaultsMax = 3

// A LostWriteTimes has the times of a lost write.
type LostWriteTimes struct {
	Sent, Acked time.Duration
	LastSeenAt  time.Duration // when the last read that showed the write began; 0: no read did
	MissedAt    time.Duration // when the next read, which missed the write, ended
	Replicas    Replicas      // faults that did not affect these nodes are left out
}

// AttributeToFaults sets a.Faults to the faults that may have caused the loss, and inserts a
// description of these faults after the first sentence of a.Story.
func (l LostWriteTimes) AttributeToFaults(a *harness.Anomaly, faults []timeline.Window) {
	if len(faults) == 0 {
		return
	}

	a.Faults = []string{}
	where := ""
	if touching := l.Replicas.RelevantFaults(faults); len(touching) < len(faults) {
		faults, where = touching, " on the key's replicas"
	}

	var during, after []timeline.Window
	var before *timeline.Window
	unnamed := 0
	for i, w := range faults {
		repeats := func(o timeline.Window) bool {
			isOtherNode := func(n harness.NodeID) bool { return !slices.Contains(o.Fault.Nodes, n) }
			return o.From > l.Acked && o.To >= l.LastSeenAt && o.Fault.Kind == w.Fault.Kind &&
				!slices.ContainsFunc(w.Fault.Nodes, isOtherNode)
		}

		if DestroysData(w.Fault) && earliestEffect(w) <= l.MissedAt && w.To >= max(l.Sent, l.LastSeenAt) {
			a.Near = append(a.Near, w.Fault.ID) // even if the explanation does not name this fault
		}

		held, since := nodesHeldAtPoint(w)
		switch {
		case earliestEffect(w) > l.MissedAt:
		case w.To < l.Sent:
			if before == nil || w.To > before.To {
				before = &faults[i]
			}
		case (w.From <= l.Acked || held != nil && since <= l.Acked) && len(during) < namedFaultsMax:
			during = append(during, w)
		case w.From > l.Acked && w.To >= l.LastSeenAt && len(after) < namedFaultsMax &&
			!slices.ContainsFunc(slices.Concat(during, after), repeats):
			after = append(after, w)
		default:
			unnamed++
		}
	}

	text := ""
	for _, w := range slices.Concat(during, after) {
		a.Faults, text = append(a.Faults, w.Fault.ID), text+" "+l.describeTiming(w)
	}

	switch {
	case unnamed > 0 && text == "":
		text = " A read still showed it after " + story.Count(unnamed, "fault", "faults") +
			", and none was active" + where + " from then until it was missed."
	case unnamed > 0:
		text += fmt.Sprintf(" %s before a read missed it.",
			story.Count(unnamed, "other fault came", "other faults came"))
	case text == "":
		text = " No fault was active" + where + " from the write until a read missed it."
		if before != nil {
			text += fmt.Sprintf(" It was sent %s after the end of %s, in which %s.",
				formatSeconds(l.Sent-before.To), before.Fault.ID, DescribeFault(*before))
		}
	}
	a.Story = slices.Insert(a.Story, 1, text[1:])
}

// earliestEffect returns the earliest time at which a fault can have destroyed anything. A kill
// that waits for a running process to reach a point does no harm while it waits.
func earliestEffect(w timeline.Window) time.Duration {
	if p := w.Fault.Point; p != nil && !p.Starting && w.Fault.Does(harness.KillsNodes) {
		return w.From
	}
	return w.Evidence.Began()
}

// describeTiming returns a sentence that says when a fault happened, relative to the write.
func (l LostWriteTimes) describeTiming(w timeline.Window) string {
	held, since := nodesHeldAtPoint(w)
	switch {
	case held != nil && since <= l.Acked && l.Acked < w.From:
		return fmt.Sprintf("It was acknowledged while %s (%s).", DescribeFault(w), w.Fault.ID)
	case l.Acked < w.From:
		return fmt.Sprintf("Within %s of the acknowledgement, %s (%s).",
			formatSeconds(w.From-l.Acked), DescribeFault(w), w.Fault.ID)
	case l.Sent > w.HeldTill:
		return fmt.Sprintf("It was written during the recovery from %s, in which %s.", w.Fault.ID, DescribeFault(w))
	}
	return fmt.Sprintf("It was written during %s, in which %s.", w.Fault.ID, DescribeFault(w))
}

func formatSeconds(d time.Duration) string { return fmt.Sprintf("%.3f s", max(d.Seconds(), 0.001)) }
