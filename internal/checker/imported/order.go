package imported

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history"
)

// Values of [Options.Order], which says what determines the order of events.
const (
	OrderAuto  = "auto" // the lines, unless the file is a concatenation of clients' logs
	OrderLines = "lines"
	OrderTime  = "time"
)

// sortByTimeIfNeeded sorts a history by time if Order requires it. It returns a note if it has
// sorted.
func (o Options) sortByTimeIfNeeded(l loadedHistory) (note string, err error) {
	h := l.ops
	var clock history.Clock
	for _, op := range h {
		clock.Set(&op)
	}

	stepBack, line := clock.StepBack()
	if stepBack == 0 || o.Order == OrderLines {
		return "", nil
	}

	coverage := slices.IndexFunc(h, newTimeRegressionDetector())
	switch {
	case o.Order == OrderTime && coverage >= 0:
		return "", fmt.Errorf("line %d: the time of process %d steps back, so --order time "+
			"cannot be used", h[coverage].Line, h[coverage].Process)
	case o.Order != OrderTime && (coverage >= 0 || l.indexed || !looksConcatenated(h)):
		return "", nil
	}

	slices.SortStableFunc(h, func(a, b harness.Op) int { return cmp.Compare(a.Time, b.Time) })
	for i := range h {
		h[i].Index = i
	}

	return fmt.Sprintf("warning: time steps back by %v in line %d, as in logs that were "+
		"concatenated. Operations were sorted by time and renumbered, which is right only if all "+
		"clients used one clock; --order lines keeps the order of the file", stepBack, line), nil
}

// newTimeRegressionDetector returns a function to call with each line in turn. It reports whether
// the line's time is before that of the previous line of the same client.
func newTimeRegressionDetector() func(harness.Op) bool {
	last := map[int]time.Duration{}
	return func(op harness.Op) bool {
		before, ok := last[op.Process]
		last[op.Process] = op.Time
		return ok && op.Process >= 0 && op.Time < before
	}
}

// looksConcatenated reports whether a history looks like several clients' logs, one after another:
// time steps back at some line, and no client from before that line appears again.
func looksConcatenated(h []harness.Op) bool {
	ends := map[int]int{}
	for i, op := range h {
		ends[op.Process] = i
	}

	end := -1 // the last line of the clients so far
	var latest time.Duration
	for i, op := range h {
		if op.Process < 0 {
			continue
		}
		if end >= 0 && end < i && op.Time < latest {
			return true
		}
		end, latest = max(end, ends[op.Process]), max(latest, op.Time)
	}
	return false
}

// clockNotes returns the notes of a clock that has seen all lines. The notes include a warning if
// the times contradict the order of the lines, unless the user chose that order.
func (o Options) clockNotes(c *history.Clock) []string {
	stepBack, line := c.StepBack()
	if stepBack == 0 || o.Order == OrderLines {
		return c.Notes()
	}
	return append(c.Notes(), fmt.Sprintf("warning: time steps back by %v in line %d. The verdict "+
		"takes the order of the lines for the order of events; if the file joins several logs, "+
		"give each client its own process number and use --order time", stepBack, line))
}
