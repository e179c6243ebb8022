package trace

import (
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
)

// A Focus is the part of a run that a trace should explain.
type Focus struct {
	Key         string
	Start, Stop time.Duration
	Why         string // the reason, in words, for the first line of a shortened trace
}

// FocusOf chooses the part of a run to explain: the first anomaly, or else the hint that was
// delivered fastest. It returns false if there is neither.
func FocusOf(res harness.Result, h []harness.Op, lines []Line) (Focus, bool) {
	for _, f := range res.Findings {
		if f.Verdict != harness.Invalid {
			continue
		}
		for _, an := range f.Anomalies {
			if w, ok := anomalyFocus(an, h); ok {
				w.Why = fmt.Sprintf("%s on key %s", an.Kind, an.Key)
				return w, true
			}
		}
	}
	return fastestHandoffFocus(lines)
}

// anomalyFocus returns the time from the first invocation to the last completion of the operations
// that prove an anomaly. A proof may name only one of the two lines of an operation.
func anomalyFocus(an harness.Anomaly, h []harness.Op) (Focus, bool) {
	w, found := Focus{Key: an.Key, Start: 1<<63 - 1}, false
	for _, i := range an.Ops {
		if i < 0 || i >= len(h) || h[i].Process < 0 || h[i].Key != an.Key {
			continue
		}

		found = true
		other := h[i]
		isCounterpart := func(op harness.Op) bool { return op.Process == h[i].Process && op.Kind != h[i].Kind }
		if h[i].Kind == harness.Invoke {
			if j := slices.IndexFunc(h[i:], isCounterpart); j >= 0 {
				other = h[i+j]
			}
		} else {
			for j := i - 1; j >= 0; j-- {
				if isCounterpart(h[j]) {
					other = h[j]
					break
				}
			}
		}

		w.Start = min(w.Start, h[i].Time, other.Time)
		w.Stop = max(w.Stop, h[i].Time, other.Time)
	}
	return w, found
}

// fastestHandoffFocus finds the hint with the shortest time from the put that caused it to its
// handoff. That one is the easiest to follow.
func fastestHandoffFocus(lines []Line) (best Focus, ok bool) {
	for i, l := range lines {
		if l.What != Hint || l.Kind != Request || l.Outcome != Delivered || l.Time < 0 {
			continue
		}
		start := hintedPutTime(lines[:i], l)
		for _, m := range lines[i+1:] {
			if ok && m.Time-start >= best.Stop-best.Start {
				break
			}
			if m.isHandoffOf(l) {
				best, ok = Focus{
					Key: l.Key, Start: start, Stop: m.Ended,
					Why: fmt.Sprintf("the life of a hint for %s on key %s", l.For, l.Key),
				}, true
				break
			}
		}
	}
	return best, ok
}

// isHandoffOf reports whether message l is the handoff of a hint: it goes from the node that holds
// the hint to the owner, after the hint arrived, and has a version in common with it.
func (l Line) isHandoffOf(hint Line) bool {
	return l.What == HandOff && l.Kind == Request && l.Outcome == Delivered && l.Key == hint.Key && l.From == hint.To &&
		l.To == hint.For && l.Time >= hint.Ended && slices.ContainsFunc(l.Versions, func(v harness.Sibling) bool {
		return slices.ContainsFunc(hint.Versions, func(w harness.Sibling) bool { return v.Write == w.Write })
	})
}

// hintedPutTime returns when a client sent the latest write that the hint contains. If the trace
// does not show that, it returns when the hint was sent.
func hintedPutTime(before []Line, hint Line) time.Duration {
	for _, l := range slices.Backward(before) {
		if l.What == Client && l.Kind == Request && l.Key == hint.Key && len(l.Versions) == 1 &&
			slices.ContainsFunc(hint.Versions, func(v harness.Sibling) bool {
				return v.Write == l.Versions[0].Write
			}) {
			return l.Time
		}
	}
	return hint.Time
}

// focusMargin is added before and after the focus. It is longer than a put waits for its replicas.
const focusMargin = 2 * time.Second

// Shorten keeps at most linesMax lines. It prefers events, then messages about the key during the
// focus, then others during the focus, then others about the key. If it removes lines, the first
// line says how many. lines must be sorted; the result is, too.
func Shorten(lines []Line, f Focus, linesMax int) []Line {
	if len(lines) <= linesMax {
		return lines
	}

	rank := func(l Line) int {
		inside := l.Ended >= f.Start-focusMargin && l.Time <= f.Stop+focusMargin
		quiet := l.What == Ping || l.What == Inspect
		switch {
		case l.Event != Message:
			return 0
		case l.Key == f.Key && inside:
			return 1
		case inside && !quiet:
			return 2
		case l.Key == f.Key && l.Key != "":
			return 3
		case inside:
			return 4
		case !quiet:
			return 5
		}
		return 6
	}

	count := [7]int{}
	for _, l := range lines {
		count[rank(l)]++
	}

	room := linesMax - 1 // one line says how many were left out
	kept := make([]Line, 0, linesMax)
	for i, n := range count { // turn the counts into quotas, best rank first
		count[i] = min(n, room)
		room -= count[i]
	}

	for _, l := range lines {
		if r := rank(l); count[r] > 0 {
			count[r]--
			kept = append(kept, l)
		}
	}

	detail := fmt.Sprintf("%d of %d lines were left out", len(lines)-len(kept), len(lines))
	if f.Why != "" {
		detail += ": those kept are nearest to " + f.Why
	}
	return slices.Insert(kept, 0, Line{Event: Omitted, Time: kept[0].Time, Ended: kept[0].Time, Detail: detail})
}
