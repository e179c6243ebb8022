package crash

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
)

// An EventBurst is some lines of one log that show the same event of the store, close together in
// time.
type EventBurst struct {
	At    time.Duration `json:"at"` // of the first line; see [Incident]
	Count int           `json:"count"`
	Log   string        `json:"log"`
	Line  int           `json:"line"`
}

const (
	// burstSpan is how long the first burst of an event may last. The nth burst may last n times
	// as long, so that a log which repeats a line for an hour has only some hundred bursts.
	burstSpan = 20 * time.Millisecond
	// eventGraceAfterHeal is how long after its heal a fault may cause events, such as a state
	// transfer.
	eventGraceAfterHeal = 5 * time.Second
)

// ValidateEventPatterns calls report for each invalid entry of [Rules.Events].
func ValidateEventPatterns(events map[string]string, report func(name string, err error)) {
	for _, name := range slices.Sorted(maps.Keys(events)) {
		if err := checkPattern(events[name]); err != nil {
			report(name, err)
		}
	}
}

// countEvents counts a line of the log for each event whose pattern matches the line.
func (s *Scanner) countEvents(atLine Incident, line string) {
	for name, pattern := range s.events {
		if !pattern.match(line) {
			continue
		}
		all := s.bursts[name]
		if n := len(all); n > 0 && atLine.At-all[n-1].At < time.Duration(n)*burstSpan {
			all[n-1].Count++
		} else {
			s.bursts[name] = append(all, EventBurst{atLine.At, 1, atLine.Log, atLine.Line})
		}
	}
}

// AddEvents adds the bursts that a scanner has found. An event that never occurred gets an empty
// entry, which records that the log was searched for it.
func (w *NodeObservation) AddEvents(s *Scanner) {
	for name := range s.events {
		if w.Events == nil {
			w.Events = map[string][]EventBurst{}
		}
		w.Events[name] = append(w.Events[name], s.bursts[name]...)
	}
}

// LoggedEvents returns the events that the logs of a history's nodes were searched for, sorted by
// name.
func LoggedEvents(h []harness.Op) (events []harness.LoggedEvent) {
	bursts := map[string][]EventBurst{}
	for _, op := range h {
		var w NodeObservation
		if isFinalResult(op, WatchOp) && json.Unmarshal(op.Result, &w) == nil { // the checker reports errors
			for name, more := range w.Events {
				bursts[name] = append(bursts[name], more...)
			}
		}
	}

	if len(bursts) == 0 {
		return nil
	}

	faults := timeline.Attempts(h)
	for _, name := range slices.Sorted(maps.Keys(bursts)) {
		e, first := harness.LoggedEvent{Name: name, Under: map[string]int{}}, forever
		for _, b := range bursts[name] {
			e.Count += b.Count
			if b.At < first {
				first, e.Log, e.Line = b.At, b.Log, b.Line
			}
			for _, cause := range faultKindsAt(faults, b.At) {
				e.Under[cause] += b.Count
			}
		}
		events = append(events, e)
	}
	return events
}

// faultKindsAt returns the kinds of the faults that are active at a time, or else have just been
// healed.
func faultKindsAt(faults []timeline.Window, at time.Duration) (kinds []string) {
	if at < 0 {
		return []string{harness.AtStartup}
	}

	for _, grace := range []time.Duration{0, eventGraceAfterHeal} {
		for _, f := range faults {
			if f.Begun <= at && at <= healEnd(f)+grace && !slices.Contains(kinds, f.Fault.Kind) {
				kinds = append(kinds, f.Fault.Kind)
			}
		}
		if len(kinds) > 0 {
			return kinds
		}
	}
	return []string{harness.UnderNoFault}
}
