package cause

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/timeline"
)

// namedFaultsMax is how many faults an explanation names during a write, and how many after it.
const namedFaultsMax = 3

// ReplicationTime is how long a store is assumed to need to copy a write to its other replicas.
const ReplicationTime = 2 * time.Second

// A LostWriteTimes has the times of a lost write.
type LostWriteTimes struct {
	Sent, Acked time.Duration
	LastSeenAt  time.Duration  // when the last read that showed the write began; 0: no read did
	MissedAt    time.Duration  // when the next read, which missed the write, ended
	Coordinator harness.NodeID // the node that got the write; optional
	Replicas    Replicas       // faults that did not affect these nodes are left out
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

	for _, w := range faults {
		if DestroysData(w.Fault) && earliestEffect(w) <= l.MissedAt && w.To >= max(l.Sent, l.LastSeenAt) {
			a.Near = append(a.Near, w.Fault.ID) // even if the explanation does not name this fault
		}
	}

	s := l.selectSuspects(faults)
	var sentences []string
	for _, w := range s.named {
		a.Faults, sentences = append(a.Faults, w.Fault.ID), append(sentences, l.describeTiming(w))
	}

	// The delays stay possible causes for a hunt, which can try them.
	for _, w := range s.lateDelays {
		a.Near = append(a.Near, w.Fault.ID)
	}

	switch {
	case len(s.named) == 0:
		sentences = l.describeAbsence(s, where)
	case s.unnamed > 0:
		sentences = append(sentences,
			story.Count(s.unnamed, "other fault came", "other faults came")+" before a read missed it.")
	}
	a.Story = slices.Insert(a.Story, 1, strings.Join(sentences, " "))
}

// lossSuspects sorts the faults that began before a read missed a write.
type lossSuspects struct {
	named      []timeline.Window // those during the write, and then those after it
	unnamed    int               // further ones that can matter, or after which a read showed the write
	lateDelays []timeline.Window // see [LostWriteTimes.isLateDelay]
	before     *timeline.Window  // the last one that had ended before the write
}

func (l LostWriteTimes) selectSuspects(faults []timeline.Window) (s lossSuspects) {
	var during, after []timeline.Window
	replicatingFrom := max(l.Acked, l.LastSeenAt)
	for i, w := range faults {
		repeats := func(o timeline.Window) bool {
			isOtherNode := func(n harness.NodeID) bool { return !slices.Contains(o.Fault.Nodes, n) }
			return o.From > l.Acked && o.To >= l.LastSeenAt && o.Fault.Kind == w.Fault.Kind &&
				!slices.ContainsFunc(w.Fault.Nodes, isOtherNode)
		}

		held, since := nodesHeldAtPoint(w)
		switch {
		case earliestEffect(w) > l.MissedAt:
		case w.To < l.Sent:
			if s.before == nil || w.To > s.before.To {
				s.before = &faults[i]
			}
		case (w.From <= l.Acked || held != nil && since <= l.Acked) && len(during) < namedFaultsMax:
			during = append(during, w)
			if l.mayHoldUpCoordinator(w.Fault) {
				replicatingFrom = max(replicatingFrom, w.To)
			}
		case l.isLateDelay(w, replicatingFrom):
			s.lateDelays = append(s.lateDelays, w)
		case w.From > l.Acked && w.To >= l.LastSeenAt && len(after) < namedFaultsMax &&
			!slices.ContainsFunc(slices.Concat(during, after), repeats):
			after = append(after, w)
		default:
			s.unnamed++
		}
	}

	s.named = slices.Concat(during, after)
	return s
}

// isLateDelay reports whether a fault has only held up messages or nodes, at a time when the write
// should have reached its replicas, and had ended when a read missed the write.
func (l LostWriteTimes) isLateDelay(w timeline.Window, replicatingFrom time.Duration) bool {
	onlyDelays := w.Fault.Shape != nil || w.Fault.Does(harness.BlocksLinks|harness.FreezesNodes|harness.HoldsThread)
	return onlyDelays && earliestEffect(w)-ReplicationTime > replicatingFrom && w.To < l.MissedAt
}

// mayHoldUpCoordinator is false for a partition that left all links of the write's coordinator open.
func (l LostWriteTimes) mayHoldUpCoordinator(f harness.Fault) bool {
	isOwn := func(link harness.Link) bool { return link.From == l.Coordinator || link.To == l.Coordinator }
	return l.Coordinator == "" || !f.Does(harness.BlocksLinks) || len(f.Links) == 0 ||
		slices.ContainsFunc(f.Links, isOwn)
}

// describeAbsence returns the sentences about a loss for which no fault is named.
func (l LostWriteTimes) describeAbsence(s lossSuspects, where string) []string {
	var text string
	switch {
	case len(s.lateDelays) > 0:
		since := "write"
		if l.LastSeenAt > l.Acked {
			since = "last read that showed it"
		}
		text = fmt.Sprintf("No fault was active%s from the %s until %v later, "+
			"and later faults only held up messages or nodes.", where, since, ReplicationTime)
	case s.unnamed > 0:
		text = "A read still showed it after " + story.Count(s.unnamed, "fault", "faults") +
			", and none was active" + where + " from then until it was missed."
	default:
		text = "No fault was active" + where + " from the write until a read missed it."
	}

	if s.before == nil || s.unnamed > 0 {
		return []string{text}
	}
	return []string{text, fmt.Sprintf("It was sent %s after the end of %s, in which %s.",
		formatSeconds(l.Sent-s.before.To), s.before.Fault.ID, DescribeFault(*s.before))}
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
	case l.Sent > w.LastConfirmedActive:
		return fmt.Sprintf("It was written during the recovery from %s, in which %s.", w.Fault.ID, DescribeFault(w))
	case !l.mayHoldUpCoordinator(w.Fault):
		return fmt.Sprintf("It was written during %s, in which %s. The links of %s, which got it, stayed open.",
			w.Fault.ID, DescribeFault(w), l.Coordinator)
	}
	return fmt.Sprintf("It was written during %s, in which %s.", w.Fault.ID, DescribeFault(w))
}

func formatSeconds(d time.Duration) string { return fmt.Sprintf("%.3f s", max(d.Seconds(), 0.001)) }
