package timeline

import (
	"slices"
	"time"

	"cartwheel/harness"
)

// A Span is a time in which a fault may have had a certain effect.
type Span struct {
	*harness.Fault
	From, To time.Duration
}

// Overlaps reports whether the span overlaps an interval.
func (s Span) Overlaps(from, to time.Duration) bool { return s.From <= to && from <= s.To }

// Hits reports whether the span's fault names a node. A fault that names none hits all.
func (s Span) Hits(n harness.NodeID) bool {
	return len(s.Nodes) == 0 && s.Spare == "" || s.Spare == n || slices.Contains(s.Nodes, n)
}

// Spans are in the order in which their faults began.
type Spans []Span

// Overlap reports whether any span overlaps an interval.
func (all Spans) Overlap(from, to time.Duration) bool {
	return slices.ContainsFunc(all, func(s Span) bool { return s.Overlaps(from, to) })
}

// Between returns the spans that overlap an interval.
func (all Spans) Between(from, to time.Duration) (found Spans) {
	for _, s := range all {
		if s.Overlaps(from, to) {
			found = append(found, s)
		}
	}
	return found
}

// On returns the spans that hit a node and overlap an interval.
func (all Spans) On(n harness.NodeID, from, to time.Duration) (found Spans) {
	for _, s := range all {
		if s.Overlaps(from, to) && s.Hits(n) {
			found = append(found, s)
		}
	}
	return found
}

// Spans returns the times in which the faults acted. A change of members acts until it has ended,
// and again while it is undone.
func (all Faults) Spans() (spans Spans) {
	for _, w := range all.withChangesAsSteps() {
		spans = append(spans, Span{&w.Fault, w.Begun, w.End()})
	}
	return spans
}

// CalmSpans returns the times until end that are outside of all faults, and of the recovery after them.
// The faults must be in the order in which they began. These spans have no Fault.
func (all Faults) CalmSpans(recovery, end time.Duration) (calm Spans) {
	var from time.Duration
	for _, w := range all {
		if to := min(w.Begun, end); to > from {
			calm = append(calm, Span{From: from, To: to})
		}
		from = max(from, min(w.Healed, end)+recovery)
	}
	if end > from {
		calm = append(calm, Span{From: from, To: end})
	}
	return calm
}

// SpansWithoutEnd returns spans for faults whose effect outlasts their heal.
func (all Faults) SpansWithoutEnd() (spans Spans) {
	for _, w := range all {
		spans = append(spans, Span{&w.Fault, w.Begun, Forever})
	}
	return spans
}
