package imported

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sort"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/harness/history/batch"
)

// Values of [Options.Order], which says what determines the order of events.
const (
	OrderAuto  = "auto" // the lines, unless the file is a concatenation of clients' logs
	OrderLines = "lines"
	OrderTime  = "time"
)

// mustSort reports whether Order requires a history to be sorted by time.
func (o Options) mustSort(src source, s *survey) (bool, error) {
	switch stepBack, _ := s.clock.StepBack(); {
	case stepBack == 0, o.Order == OrderLines:
		return false, nil
	case o.Order == OrderAuto:
		return s.clientStepBack == nil && !src.isIndexed && looksConcatenated(s), nil
	case s.clientStepBack != nil:
		return false, fmt.Errorf("line %d: the time of process %d steps back, so --order time "+
			"cannot be used", s.clientStepBack.Line, s.clientStepBack.Process)
	}
	return true, nil
}

// looksConcatenated reports whether a history looks like several clients' logs, one after another:
// time steps back at some line, and no client from before that line appears again.
func looksConcatenated(s *survey) bool {
	byFirstLine := func(a, b *clientSpan) int { return cmp.Compare(a.first, b.first) }
	end := -1 // the last line of the clients so far
	for _, client := range slices.SortedFunc(maps.Values(s.clients), byFirstLine) {
		if end >= 0 && end < client.first && client.beginsEarlier {
			return true
		}
		end = max(end, client.last)
	}
	return false
}

// sortByTime loads all operations, sorts them and renumbers them.
func (c *Checker) sortByTime(src source, s *survey) (source, error) {
	limit := c.batchOptions(src.dir).MemoryBytes
	if err := (batch.Size{Lines: s.lines}).CheckFitsInMemory(limit); err != nil {
		return src, err
	}

	var size batch.Size
	ops := make([]harness.Op, 0, s.lines)
	notes, err := src.forEach(func(op *harness.Op) error {
		ops = append(ops, *op)
		size.Add(op)
		return size.CheckFitsInMemory(limit)
	})
	if err != nil {
		return src, err
	}

	for i := range ops { // a stable sort would move the operations far more often
		ops[i].Index = i
	}
	sort.Slice(ops, func(i, j int) bool {
		return cmp.Or(cmp.Compare(ops[i].Time, ops[j].Time), cmp.Compare(ops[i].Index, ops[j].Index)) < 0
	})
	for i := range ops {
		ops[i].Index = i
	}

	stepBack, line := s.clock.StepBack()
	sorted := sourceOf(ops, append(notes, fmt.Sprintf("warning: time steps back by %v in line %d, as in logs that "+
		"were concatenated. Operations were sorted by time and renumbered, which is right only if all "+
		"clients used one clock; --order lines keeps the order of the file", stepBack, line)))
	sorted.dir, sorted.isSorted = src.dir, true
	return sorted, nil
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
