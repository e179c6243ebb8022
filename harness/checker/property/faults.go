package property

import (
	"cmp"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
)

// faultSpans are the times in which some faults may have had effects.
type faultSpans []timeSpan

// faultSpansOf returns the periods of the faults that match, including faults whose injection
// failed. A period never ends if the heal has failed.
func faultSpansOf(h []harness.Op, match func(harness.Fault) bool) (all faultSpans) {
	for _, w := range timeline.Attempts(h) {
		switch {
		case !match(w.Fault):
		case w.HealFailed:
			all = append(all, timeSpan{w.Begun, timeline.Forever})
		default:
			all = append(all, timeSpan{w.Begun, w.Healed})
		}
	}
	return all
}

// overlaps reports whether one of the faults may have had effects between two times.
func (all faultSpans) overlaps(from, to time.Duration) bool {
	return slices.ContainsFunc(all, func(s timeSpan) bool { return s.from <= to && from <= s.to })
}

// An injectedFault is the time window of an injected fault, with the outcome of its heal.
type injectedFault struct {
	timeline.Window
	healVerified bool // it was verifiably healed
}

// injectedFaults returns the faults that were injected, in the order in which they began.
func injectedFaults(h []harness.Op) (all []injectedFault) {
	healed := make(map[string]bool)
	for _, op := range h {
		if op.Fault != nil && op.Action == timeline.Heal && op.Evidence != nil {
			healed[op.Fault.ID] = isVerifiablyHealed(*op.Evidence)
		}
	}
	for _, w := range timeline.Windows(h) {
		all = append(all, injectedFault{w, healed[w.Fault.ID]})
	}
	slices.SortStableFunc(all, func(a, b injectedFault) int { return cmp.Compare(a.Begun, b.Begun) })
	return all
}

// isVerifiablyHealed reports whether a fault was verifiably healed, or had nothing to affect.
func isVerifiablyHealed(e harness.Evidence) bool {
	return e.IsVerified() || e.Missed && len(e.Problems) == 1
}

// areAllFaultsHealed reports whether all faults are gone, also those whose injection has failed.
func areAllFaultsHealed(h []harness.Op) bool {
	return !slices.ContainsFunc(lastEvidencePerFault(h),
		func(op harness.Op) bool { return !isVerifiablyHealed(*op.Evidence) })
}

// lastEvidencePerFault returns each fault's last history line that has evidence. The faults are in
// the order in which they first had evidence.
func lastEvidencePerFault(h []harness.Op) (lines []harness.Op) {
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
