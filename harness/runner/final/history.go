package final

import (
	"context"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/history/batch"
	"cartwheel/internal/panics"
)

// historyOfKeys returns the shared lines and the lines about the keys, without the final reads of
// earlier rounds.
func (f *keyReader) historyOfKeys(keys []string) (*batch.History, error) {
	h, isAboutKeys, err := f.narrowHistory(keys, true)
	if err != nil {
		return nil, err
	}
	return h.Select(isAboutKeys), nil
}

// narrowHistory returns a history with at least the lines about the keys, and a predicate for those
// lines. Without perKey, it allows for operations on several keys.
func (f *keyReader) narrowHistory(keys []string, perKey bool) (*batch.History, func(*harness.Op) bool, error) {
	h, err := f.History()
	if err != nil {
		return nil, nil, err
	}

	hasEmptyKey := slices.Contains(keys, "")
	isWanted := func(key string) bool { return key != "" || hasEmptyKey }
	if len(keys) < len(f.load.Keys) {
		wanted := make(map[string]bool, len(keys))
		for _, key := range keys {
			wanted[key] = true
		}
		isWanted = func(key string) bool { return wanted[key] }
		if perKey {
			h = h.OfKeys(wanted)
		}
	}

	return h, func(op *harness.Op) bool {
		if op.F == harness.ReplicaRead {
			return op.Index >= f.roundFirstLine
		}
		about := isWanted(op.Key) || slices.ContainsFunc(op.Keys, isWanted)
		return about && (op.Process >= 0 || op.Phase == harness.Final && op.Key != "")
	}, nil
}

// unconvergedKeys returns the keys that have not converged according to the workload.
func (f *keyReader) unconvergedKeys(ctx context.Context, keys []string) ([]string, error) {
	w := f.opts.Workload
	h, isAboutKeys, err := f.narrowHistory(keys, w.UnconvergedPerKey)
	if err != nil {
		return nil, err
	}

	needsFaults := w.Terms.Has(harness.PutTTL) || f.opts.neverRepairs()
	// A store that has answered no get-local lacks that function, so waiting for it would not help.
	lacksGetLocal := w.LocalReads && !slices.ContainsFunc(h.Outline(), isFinalCopy)
	keep := func(op *harness.Op) bool {
		if lacksGetLocal && op.F == harness.GetLocal {
			return false
		}
		return isAboutKeys(op) || needsFaults && op.Process == harness.NemesisProcess
	}
	selected := h.Map(func(lines []harness.Op) []harness.Op { return harness.Select(lines, keep) })
	if !h.InMemory() && !w.UnconvergedPerKey {
		lines, err := h.Select(keep).All()
		if err != nil {
			return nil, err
		}
		selected = batch.Of(slices.DeleteFunc(lines, func(op harness.Op) bool { return !keep(&op) }))
	}

	unsettled := make(map[string]bool)
	for lines := range selected.Batches() {
		if err := panics.Catch(func() error {
			for _, key := range w.UnconvergedKeys(ctx, lines) {
				unsettled[strings.Clone(key)] = true
			}
			return nil
		}); err != nil {
			f.AddProblem(doubt.Other, "workload %s: %v", w.Name, err)
		}
	}
	return selectKeys(keys, func(key string) bool { return unsettled[key] }), h.Err()
}

// isFinalCopy reports whether a line shows a node's own copy after the load.
func isFinalCopy(op harness.Op) bool {
	return op.F == harness.GetLocal && op.Phase == harness.Final && op.Kind == harness.OK
}
