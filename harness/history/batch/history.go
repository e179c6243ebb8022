package batch

import (
	"iter"
	"slices"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/history"
)

// A History is a history in memory or in a temporary file. It is immutable and safe for concurrent
// use. Callers must not change the lines that it returns.
//
// Iterations end early if the file cannot be read. Whoever turns their results into a verdict must
// therefore ask [History.Err] afterwards.
type History struct {
	lines    []harness.Op    // if the history is in memory
	requests func() Requests // nil if they must be taken from spilled

	spilled   *spilledHistory // nil if the history is in memory
	filter    lineFilter
	transform func([]harness.Op) []harness.Op // applied after filter; may be nil
	progress  func(share float64)             // may be nil
}

// Of returns a history that is in memory. It does not copy the lines.
func Of(lines []harness.Op) *History {
	return &History{lines: lines, requests: sync.OnceValue(func() Requests { return requestsOf(lines) })}
}

// InMemory reports whether the history is a single batch in memory.
func (h *History) InMemory() bool { return h.spilled == nil }

// Len returns the number of lines. For a part of a history it may be that of the whole.
func (h *History) Len() int {
	if h.InMemory() {
		return len(h.lines)
	}
	return h.spilled.size.Lines
}

// Err returns why an iteration over the history, or over a part of it, has ended early.
func (h *History) Err() error {
	if h.InMemory() {
		return nil
	}
	return h.spilled.file.firstError()
}

// Validate is [history.Validate] if uniqueValues is set, and otherwise [history.WellFormed].
func (h *History) Validate(uniqueValues bool) error {
	switch {
	case h.InMemory() && uniqueValues:
		return history.Validate(h.lines)
	case h.InMemory():
		return history.WellFormed(h.lines)
	case h.spilled.malformedErr != nil || !uniqueValues:
		return h.spilled.malformedErr
	}

	for puts := range h.Select(func(op *harness.Op) bool { return op.F == harness.Put }).Batches() {
		if err := history.Validate(puts); err != nil {
			return err
		}
	}
	return nil
}

// Close removes the temporary file, if there is one. No history of its [Builder] can be read
// afterwards.
func (h *History) Close() {
	if !h.InMemory() {
		h.spilled.file.close()
	}
}

// belongsToEveryBatch reports whether a line belongs to every batch: it is about a fault, a node or
// a phase.
func belongsToEveryBatch(op *harness.Op) bool {
	return op.Process == harness.NemesisProcess ||
		op.Process < 0 && op.Key == "" && op.F != harness.ReplicaRead && op.Page == nil
}

// Shared returns at least the lines that every batch has: those about faults, nodes and phases.
func (h *History) Shared() []harness.Op {
	if h.InMemory() {
		return h.lines
	}
	return h.spilled.shared
}

// Outline returns at least the shared lines, the first line that names each node, and the first and
// last line of each type: of each function and action, by node, outcome, phase and doubt about the
// answer. The lines are in order, but invocations may lack their completions. Use it to find out
// whether something has happened at all, and when it first or last did.
func (h *History) Outline() []harness.Op {
	switch {
	case h.InMemory():
		return h.lines
	case h.isUnmodifiedView():
		return h.spilled.outline
	}

	var types lineTypes
	for op := range h.Lines() {
		types.add(op)
	}
	return types.outline(h.Shared())
}

// isUnmodifiedView reports whether a spilled history has all its lines, unchanged.
func (h *History) isUnmodifiedView() bool { return h.transform == nil && h.filter.keepsAll() }

// Batches yields the history in one or more batches. A batch has all lines of some keys and the
// shared lines, in their original order. The scans of a prefix stay together, and so do all other
// operations without a single key. The caller may keep a batch, but a string of a line may keep
// megabytes of other lines in memory.
func (h *History) Batches() iter.Seq[[]harness.Op] {
	if h.InMemory() {
		return slices.Values([][]harness.Op{h.lines})
	}
	return h.decodeBatches(h.spilled.batches(h.filter, h.progress))
}

// BatchesBy is like Batches, but keeps all keys of a group in one batch. groupOf gets a key, or the
// prefix of a scan. Each iteration over a long history makes a temporary copy of it.
func (h *History) BatchesBy(groupOf func(key string) string) iter.Seq[[]harness.Op] {
	if h.InMemory() || h.Len() == 0 {
		return h.Batches()
	}
	return h.decodeBatches(h.spilled.regroup(h.filter, groupOf, h.progress))
}

func (h *History) decodeBatches(batches iter.Seq[[]encodedLine]) iter.Seq[[]harness.Op] {
	return func(yield func([]harness.Op) bool) {
		for records := range batches {
			lines, err := h.spilled.decode(records)
			if err != nil {
				h.spilled.file.recordFirstError(err)
				return
			}
			if !yield(h.applyTransform(lines)) {
				return
			}
		}
	}
}

// Streams yields batches as sequences of their lines, without the shared ones. A line is valid
// only until the next one. That is faster than Batches, and needs far less memory for a large key.
func (h *History) Streams() iter.Seq[iter.Seq[*harness.Op]] {
	return func(yield func(iter.Seq[*harness.Op]) bool) {
		if h.InMemory() || h.transform != nil {
			for lines := range h.Batches() {
				if !yield(unsharedLines(lines)) {
					return
				}
			}
			return
		}

		for i, b := range h.spilled.bucketsFor(h.filter) {
			if h.progress != nil {
				h.progress(float64(i) / bucketCount)
			}
			if h.Err() != nil || b.lines > 0 && !yield(h.spilled.stream(b, h.filter)) {
				return
			}
		}
	}
}

func unsharedLines(lines []harness.Op) iter.Seq[*harness.Op] {
	return func(yield func(*harness.Op) bool) {
		for i := range lines {
			if !belongsToEveryBatch(&lines[i]) && !yield(&lines[i]) {
				return
			}
		}
	}
}

// Lines yields the lines of all [History.Streams]. Only those of one key are in order.
func (h *History) Lines() iter.Seq[*harness.Op] {
	return func(yield func(*harness.Op) bool) {
		for stream := range h.Streams() {
			for op := range stream {
				if !yield(op) {
					return
				}
			}
		}
	}
}

// MayHave returns false only if no batch has a line with a function. It does not read the history.
func (h *History) MayHave(function string) bool {
	return h.InMemory() || h.transform != nil ||
		slices.ContainsFunc(h.spilled.outline, func(op harness.Op) bool { return op.F == function })
}

func (h *History) applyTransform(lines []harness.Op) []harness.Op {
	if h.transform == nil {
		return lines
	}
	return h.transform(lines)
}

// All returns every line. The error is [ErrTooLarge] if a check of them would not fit into memory.
func (h *History) All() (lines []harness.Op, err error) {
	switch {
	case h.InMemory():
		return h.lines, nil
	case h.filter.keepsAll() || h.Len() == 0:
		lines, err = h.spilled.loadAll()
	default:
		lines, err = h.spilled.load(h.filter)
	}

	if err != nil {
		return nil, err
	}
	return h.applyTransform(lines), nil
}

// Map returns the history with each batch replaced by the result of transform. transform must treat
// each key on its own, keep the shared lines, and not change its argument. It may be called for the
// same keys again.
func (h *History) Map(transform func([]harness.Op) []harness.Op) *History {
	if h.InMemory() {
		return Of(transform(h.lines))
	}

	mapped := *h
	mapped.requests = nil
	mapped.transform = func(lines []harness.Op) []harness.Op { return transform(h.applyTransform(lines)) }
	return &mapped
}

// MapOutcomes returns the history after change has edited a copy of each line. The Requests of a long
// history keep their outcomes, because new ones would need the whole history in memory.
func (h *History) MapOutcomes(change func(*harness.Op)) *History {
	mapped := h.Map(func(lines []harness.Op) []harness.Op {
		lines = slices.Clone(lines)
		for i := range lines {
			change(&lines[i])
		}
		return lines
	})

	if !h.InMemory() {
		mapped.requests = h.Requests
	}
	return mapped
}

// Select returns the shared lines, and the other lines for which keep is true. keep must not retain
// its argument.
func (h *History) Select(keep func(*harness.Op) bool) *History {
	if h.InMemory() || h.transform != nil {
		return h.Map(func(lines []harness.Op) []harness.Op {
			return harness.Select(lines, func(op *harness.Op) bool { return belongsToEveryBatch(op) || keep(op) })
		})
	}

	selected := *h
	selected.requests = nil
	selected.filter.lines = append(slices.Clip(h.filter.lines), keep)
	return &selected
}

// WithoutReadsAfter returns the history without the harness's own reads that follow a line.
func (h *History) WithoutReadsAfter(index int) *History {
	selected := h.Select(func(op *harness.Op) bool { return op.Process >= 0 || op.Index <= index })
	selected.requests = h.Requests
	return selected
}

// OfKeys returns the shared lines, and the lines whose Key is in keys. For a few keys it is much
// faster than Select.
func (h *History) OfKeys(keys map[string]bool) *History {
	if h.InMemory() || h.filter.keys != nil {
		return h.Select(func(op *harness.Op) bool { return keys[op.Key] })
	}

	selected := *h
	selected.requests = nil
	selected.filter.keys = &keys
	return &selected
}

// SkipKeysIdleSince returns a history whose batches may lack the keys that were not used after the
// first n lines. Its other views are complete.
func (h *History) SkipKeysIdleSince(n int) *History {
	selected := *h
	selected.filter.usedSince = n
	return &selected
}

// WithProgress returns a history whose iterations over batches report which share of the temporary
// file they have read.
func (h *History) WithProgress(report func(share float64)) *History {
	reporting := *h
	reporting.progress = report
	return &reporting
}

// Requests returns the requests of clients.
func (h *History) Requests() Requests {
	switch {
	case h.requests != nil:
		return h.requests()
	case h.isUnmodifiedView():
		return h.spilled.requests
	}

	lines, err := h.All()
	h.spilled.file.recordFirstError(err)
	return requestsOf(lines)
}
