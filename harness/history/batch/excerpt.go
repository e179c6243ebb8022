package batch

import (
	"cmp"
	"maps"
	"slices"

	"cartwheel/harness"
)

// Excerpt returns at least the lines that explain the anomalies of some findings: the shared lines,
// and all lines of the keys that the anomalies or their operations name. Scans are included only
// if they are named. If all that does not fit into memory, it returns only the shared lines.
func (h *History) Excerpt(findings ...harness.Finding) []harness.Op {
	if h.InMemory() {
		return h.lines
	}

	keys, missing := make(map[string]bool), make(map[int]bool)
	for _, f := range findings {
		for _, a := range f.Anomalies {
			keys[a.Key] = true
			for _, index := range slices.Concat(a.Ops, a.Core) {
				missing[index] = true
			}
		}
	}

	named := maps.Clone(missing)
	h = h.Select(func(op *harness.Op) bool { return op.Page == nil || named[op.Index] })
	lines, err := h.OfKeys(keys).All()
	for i := range lines {
		delete(missing, lines[i].Index)
	}

	if err == nil && len(missing) > 0 {
		for op := range h.Select(func(op *harness.Op) bool { return missing[op.Index] }).Lines() {
			keys[op.Key] = true
		}
		lines, err = h.OfKeys(keys).All()
	}

	if err != nil {
		return h.Shared()
	}
	return lines
}

// Invocation returns the line that began a request, with all its fields.
func (h *History) Invocation(r Request) harness.Op {
	lines := h.lines
	if !h.InMemory() {
		var err error
		ofKey := h.OfKeys(map[string]bool{r.Inv.Key: true})
		lines, err = ofKey.Select(func(op *harness.Op) bool { return op.Index == r.Inv.Index }).All()
		h.spilled.file.recordFirstError(err)
	}

	i, found := slices.BinarySearchFunc(lines, r.Inv.Index, func(op harness.Op, index int) int {
		return cmp.Compare(op.Index, index)
	})
	if !found {
		return harness.Op{}
	}
	return lines[i]
}
