package edn

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"cartwheel/harness"
)

// A History is one of Jepsen's histories in a compact form, which is smaller than its file.
type History struct {
	records *packedRecords
	options Options
	notes   []string

	// The meaning of a record depends on these facts about all records.
	firstNamedProcess int  // the first number for a process that has a name
	hasWrites         bool // a write or a cas
	hasAdds           bool // an add or an append
	hasDeletes        bool
	isIndexed         bool // the :index grows from each operation of a client to the next
	isEmptyMissing    bool // clients append text, so the empty string is the initial state of a key
}

func newHistory(all *packedRecords, notes []string, o Options) *History {
	h := &History{records: all, options: o, notes: notes}
	hasEmptyStrings := h.survey()

	if h.options.Shape == Transactions && !hasInvocations(all) {
		h.records, h.isIndexed = withSyntheticInvocations(all, o.Sessions), false
		note := "all transactions count as concurrent"
		if o.Sessions {
			note = "a transaction counts as beginning when the previous one of its process ends"
		}
		h.notes = append(h.notes, "there are no invocations: "+note)
	}

	if !o.Independent && hasIndependentKeys(h.records) {
		h.options.Independent = true
		h.notes = append(h.notes, "values are [key value] pairs: each key is checked independently")
	}

	h.isEmptyMissing = hasEmptyStrings && h.hasAppends()
	if h.isIndexed && o.Indexed != nil {
		*o.Indexed = true
	}
	return h
}

// Shape returns the shape of the operations. [AnyShape] has become [Transactions] if they need it.
func (h *History) Shape() Shape { return h.options.Shape }

func (h *History) newParser() *parser {
	return &parser{History: h, open: map[int]*queuedOp{}, processNumberByName: map[string]int{}}
}

// survey sets the facts about all records, and reports whether a value may have an empty string.
func (h *History) survey() (hasEmptyStrings bool) {
	p, lastIndex := h.newParser(), -1
	h.isIndexed = true
	for _, r := range h.records.all() {
		if h.options.Shape == AnyShape && isMultiOpOrEmptyTxn(r.f, r.value) {
			h.options.Shape = Transactions
		}

		f := jepsenFunctions[keywordText(r.f)]
		h.hasAdds = h.hasAdds || f == harness.Add || f == harness.Append
		h.hasWrites = h.hasWrites || f == harness.Put || f == harness.CAS
		hasEmptyStrings = hasEmptyStrings || bytes.Contains(r.value, []byte(emptyString))

		process, err := strconv.Atoi(string(r.process))
		if err == nil {
			h.firstNamedProcess = max(h.firstNamedProcess, process+1)
		} else {
			process, _ = p.processNumber(r) // ForEach reports the error
		}

		if process >= 0 {
			h.hasDeletes = h.hasDeletes || f == harness.Delete
		}
		if process >= 0 && h.isIndexed {
			index, err := strconv.Atoi(string(r.index))
			h.isIndexed, lastIndex = err == nil && index > lastIndex, index
		}
	}
	return hasEmptyStrings
}

func (h *History) hasAppends() bool {
	p := h.newParser()
	for _, r := range h.records.all() {
		if f, _, _ := p.parseFunctionAndValue(new(harness.Op), r); jepsenFunctions[f] == harness.Append {
			return true
		}
	}
	return false
}

// hasIndependentKeys reports whether all values are [key value] pairs. That needs evidence: a read
// that is invoked with [key nil] instead of nil, or a transaction whose first item is a key instead
// of a micro-operation.
func hasIndependentKeys(all *packedRecords) (found bool) {
	for _, r := range all.all() {
		kind, f := harness.Kind(keywordText(r.kind)), jepsenFunctions[keywordText(r.f)]
		if keywordText(r.f) == "txn" { // [key [[:r 1 nil]]]
			pair, ok := collectionItemsUpTo(2, r.value)
			if !ok || len(pair) != 2 || pair[0][0] == '[' {
				return false
			}
			found = true
			continue
		}
		if f == "" || kind != harness.Invoke && (kind != harness.OK || isNil(r.value)) {
			continue
		}
		pair, ok := collectionItemsUpTo(2, r.value)
		if !ok || len(pair) != 2 {
			return false
		}
		found = found || f == harness.Get && kind == harness.Invoke && string(pair[1]) == "nil"
	}
	return found
}

// ForEach calls yield with each operation of a client. An operation is valid only during the call.
// An error from yield ends the iteration, and is returned with the number of the line. Operations
// of the nemesis and an incomplete last one are left out; notes says so.
//
// Operations keep their :index if it grows from one to the next; otherwise the index is the
// position in the file, from 0, as in jepsen.history. Their times are those of the file, if it has
// any.
func (h *History) ForEach(yield func(*harness.Op) error) (notes []string, err error) {
	p := h.newParser()
	var op harness.Op // a copy, which yield may change
	flush := func(isAtEnd bool) error {
		ready := 0
		for ; ready < len(p.queue) && (isAtEnd || !p.queue[ready].isIncomplete); ready++ {
			if op = p.queue[ready].Op; h.isEmptyMissing {
				treatEmptyAsMissing(&op)
			}
			if err := yield(&op); err != nil {
				return fmt.Errorf("line %d: %w", op.Line, err)
			}
		}
		p.queue = slices.Delete(p.queue, 0, ready)
		return nil
	}

	for i, r := range h.records.all() {
		if err := p.addRecord(i, r); err != nil {
			return h.notes, fmt.Errorf("line %d: %w", r.line, err)
		}
		if err := flush(i == h.records.count-1); err != nil {
			return h.notes, err
		}
	}
	return slices.Concat(h.notes, p.conversionNotes()), nil
}

func treatEmptyAsMissing(op *harness.Op) {
	if op.Value == emptyString {
		op.Value = ""
	}
	op.Siblings = slices.DeleteFunc(op.Siblings, func(s harness.Sibling) bool { return s.Value == emptyString })
}

func (p *parser) conversionNotes() (notes []string) {
	if p.skipped > 0 {
		notes = append(notes, fmt.Sprintf("%d lines of the nemesis or without an operation were left out", p.skipped))
	}
	if p.nilReads > 0 {
		notes = append(notes, fmt.Sprintf("%d reads are :ok with nil, which says nothing about the value", p.nilReads))
	}
	if len(p.processNumberByName) > 0 {
		notes = append(notes, fmt.Sprintf("processes with names have numbers from %d on", p.firstNamedProcess))
	}
	return notes
}
