package property

import (
	"cmp"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/timeline"
)

// periods are the times in which some faults may have had effects.
type periods []span

// periodsOf returns the periods of the faults that match, including faults whose injection failed.
// A period never ends if the heal has failed.
func periodsOf(h []harness.Op, match func(harness.Fault) bool) (all periods) {
	for _, w := range timeline.Attempts(h) {
		switch {
		case !match(w.Fault):
		case w.HealFailed:
			all = append(all, span{w.Begun, timeline.Forever})
		default:
			all = append(all, span{w.Begun, w.Healed})
		}
	}
	return all
}

// between reports whether one of the faults may have had effects between two times.
func (all periods) between(from, to time.Duration) bool {
	return slices.ContainsFunc(all, func(s span) bool { return s.from <= to && from <= s.to })
}

// A fault is the time window of an injected fault, with the outcome of its heal.
type fault struct {
	timeline.Window
	undone bool // it was verifiably healed
}

// faultsOf returns the faults that were injected, in the order in which they began.
func faultsOf(h []harness.Op) (all []fault) {
	healed := make(map[string]bool)
	for _, op := range h {
		if op.Fault != nil && op.Action == timeline.Heal && op.Evidence != nil {
			healed[op.Fault.ID] = undone(*op.Evidence)
		}
	}
	for _, w := range timeline.Windows(h) {
		all = append(all, fault{w, healed[w.Fault.ID]})
	}
	slices.SortStableFunc(all, func(a, b fault) int { return cmp.Compare(a.Begun, b.Begun) })
	return all
}

// undone reports whether a fault was verifiably healed, or had nothing to affect.
func undone(e harness.Evidence) bool { return e.Proven() || e.Missed && len(e.Problems) == 1 }

// allUndone reports whether all faults are gone, also those whose injection has failed.
func allUndone(h []harness.Op) bool {
	return !slices.ContainsFunc(lastEvidence(h), func(op harness.Op) bool {
		return !undone(*op.Evidence)
	})
}

// lastEvidence returns each fault's last history line that has evidence. The faults are in the
// order in which they first had evidence.
func lastEvidence(h []harness.Op) (lines []harness.Op) {
	at := make(map[string]int)
	for _, op := range h {
		if op.Fault == nil || op.Evidence == nil {
			continue
		}
		if _, known := at[op.Fault.ID]; !known {
			at[op.Fault.ID] = len(lines)
			lines = append(lines, op)
		}
		lines[at[op.Fault.ID]] = op
	}
	return lines
}
