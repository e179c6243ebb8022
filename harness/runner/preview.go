package runner

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history"
)

const (
	// previewPause is the pause after a preview, as a multiple of its duration. It leaves the CPU
	// to the load.
	previewPause = 30
	// previewLinesMax is the longest history that gets previews. Longer ones would compete with
	// the nodes for memory.
	previewLinesMax = 200_000
)

// preview checks the history now and then while it grows, until stop is called.
func (r *run) preview(ctx context.Context) (stop func()) {
	if r.o.PreviewEvery == 0 || r.rec.Dir == "" {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var looking sync.WaitGroup
	looking.Go(func() {
		for pause := r.o.PreviewEvery; sleep(ctx, pause) && r.journal.Len() <= previewLinesMax; {
			began := time.Now()
			if err := r.previewOnce(ctx); err != nil {
				r.o.Logger.Warn("the history so far was not checked", "err", err)
			}
			pause = max(r.o.PreviewEvery, previewPause*time.Since(began))
		}
	})
	return func() { cancel(); looking.Wait() }
}

// previewOnce checks the history so far, and writes the result to the progress and the run's
// folder.
func (r *run) previewOnce(ctx context.Context) error {
	until := r.now().Round(time.Second).String()
	h, _, err := history.ReadFile(filepath.Join(r.rec.Dir, historyFile))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, r.o.PreviewEvery)
	defer cancel()
	res := r.unfinished()
	switch kinds := suspected(ctx, briefed(r.o.Workload.Checkers, r.rec.Plan), h); {
	case len(kinds) > 0:
		res.SoFar = "suspected up to " + until + ": " + strings.Join(kinds, ", ")
	case ctx.Err() == nil:
		res.SoFar = "nothing found up to " + until
	default:
		return nil // not all checkers have finished
	}
	r.board.change(func() { r.board.soFar = res.SoFar })
	return saveJSON(filepath.Join(r.rec.Dir, verdictFile), res)
}

// suspected returns the kinds of anomalies in a partial history. They are not a verdict: a missing
// element may still reappear, and lost writes show only in the final reads.
func suspected(ctx context.Context, checkers []harness.Checker, h []harness.Op) []string {
	kinds := map[string]bool{}
	for _, c := range checkers {
		var f harness.Finding
		// A checker that panics does so again at the end, where it is reported.
		_ = guarded(func() error { f = c.Check(ctx, h); return nil })
		if f.Verdict == harness.Invalid {
			for _, a := range f.Anomalies {
				kinds[a.Kind] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(kinds))
}
