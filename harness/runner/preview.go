package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
	"cartwheel/harness/runner/monitor"
	"cartwheel/harness/verdict"
	"cartwheel/harness/verdict/answers"
	"cartwheel/internal/ctxtime"
	"cartwheel/internal/panics"
)

const (
	// previewPauseFactor is the pause after a preview, as a multiple of its duration. It leaves the
	// CPU to the load.
	previewPauseFactor = 30
	// Once pauses have reached longPreviewPause, they are only busyPreviewPauseFactor times the
	// duration.
	longPreviewPause       = 30 * time.Second
	busyPreviewPauseFactor = 5
	// A preview may take Options.PreviewEvery, and as long again for each linesPerPreviewLimit.
	linesPerPreviewLimit = 20_000
)

// previewState is what earlier previews have found.
type previewState struct {
	lines          int             // how many lines have been checked
	announcedKinds map[string]bool // the kinds of violations that were announced
	hasReport      bool            // a preliminary report has been written
}

// startPreviewChecks checks the history now and then while it grows, until stop is called.
func (r *loadPhase) startPreviewChecks(ctx context.Context) (stop func()) {
	if r.opts.PreviewEvery == 0 || r.recording.Dir == "" {
		return func() {}
	}

	ctx, cancel := context.WithCancel(ctx)
	var looking sync.WaitGroup
	looking.Go(func() {
		state := &previewState{announcedKinds: map[string]bool{}}
		for pause := r.opts.PreviewEvery; ctxtime.Sleep(ctx, pause); {
			began := time.Now()
			if err := r.checkHistorySoFar(ctx, state); err != nil {
				r.opts.Logger.Warn("the history so far was not checked", "err", err)
			}
			took := time.Since(began)
			pause = max(r.opts.PreviewEvery, min(previewPauseFactor*took, longPreviewPause),
				busyPreviewPauseFactor*took)
		}
	})
	return func() { cancel(); looking.Wait() }
}

// checkHistorySoFar checks the history so far, and writes the result to the progress and the run's
// folder. It announces the kinds of violations that are certain, each only once.
func (r *loadPhase) checkHistorySoFar(ctx context.Context, state *previewState) error {
	until := r.now().Round(time.Second).String()
	// Fetch the exits before the history, so that the history has every fault that may explain an
	// exit.
	exits, watched := r.exitsSoFar()
	h, err := r.readHistory()
	if err != nil {
		return err
	}

	checkers, skipped := r.previewCheckers(ctx)
	limit := r.opts.PreviewEvery * time.Duration(1+h.Len()/linesPerPreviewLimit)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	var certain []harness.Anomaly
	kinds := slices.Collect(maps.Keys(state.announcedKinds))
	violations := findProvisionalViolations(ctx, checkers, h.SkipKeysIdleSince(state.lines))
	if len(violations) > 0 && r.checkNothingRemoved(ctx) != nil {
		violations = nil // the last check decides which of them came before the removal
	}

	for _, f := range violations {
		if f.Checker == "availability" && isInjecting(h.Outline()) {
			continue
		}

		before := len(certain)
		for _, a := range f.Anomalies {
			kinds = append(kinds, a.Kind)
			if cause.IsImmediateViolation(a.Kind) {
				certain = append(certain, a)
			}
		}
		if h.Err() == nil {
			r.recording.announced.Add(f, slices.Clone(certain[before:]))
		}
	}
	if err := h.Err(); err != nil {
		return err
	}
	if ctx.Err() == nil {
		state.lines = h.Len()
	}

	if watched {
		r.announceFirstCrashes(ctx, exits, h.Outline())
	}

	res := r.provisionalResult()
	slices.Sort(kinds)
	switch {
	case len(certain)+len(state.announcedKinds) > 0:
		res.SoFar = "violated up to " + until + ": " + strings.Join(slices.Compact(kinds), ", ")
	case len(kinds) > 0:
		res.SoFar = "suspected up to " + until + ": " + strings.Join(slices.Compact(kinds), ", ")
	case ctx.Err() == nil:
		res.SoFar = "nothing found up to " + until
	default:
		return nil // not all checkers have finished
	}
	res.SoFar += story.With("; checked only after the load, to save memory: ", verdict.JoinFirstNames(skipped))

	r.progress.update(func() { r.progress.previewSummary = res.SoFar })
	err = saveVerdict(res)
	if report := r.opts.Report; report != nil && res.Verdict == harness.Invalid && !state.hasReport {
		// A CI service may kill the process long before the run has ended.
		state.hasReport = true
		err = errors.Join(err, panics.Catch(func() error {
			return report(res.Dir, verdict.WithHistorySummary(res, h), h)
		}))
	}

	for _, a := range certain {
		if !state.announcedKinds[a.Kind] && !r.recording.Plan.ExpectsViolation() {
			r.announceViolation(a)
		}
		state.announcedKinds[a.Kind] = true
	}
	return err
}

// previewCheckers returns the checkers for a preview, and the names of the others. Checkers that need
// the whole history are skipped once they would compete with the nodes for memory.
func (r *loadPhase) previewCheckers(ctx context.Context) (checkers []harness.Checker, skipped []string) {
	size, inMemory := r.historySize()
	fits := inMemory || size.EstimatedMemory() <= min(r.parsed.options.MemoryLimit()/4, 2<<30)
	for _, c := range verdict.PassPlanToCheckers(r.opts.Workload.Checkers, r.recording.Plan) {
		if fits || !verdict.NeedsWholeHistoryFunc(ctx)(c) {
			checkers = append(checkers, c)
		} else {
			skipped = append(skipped, label.Finding(batch.NamedFinding(c)))
		}
	}
	return checkers, skipped
}

func (r *loadPhase) exitsSoFar() (monitor.Snapshot, bool) {
	if m := r.monitor.Load(); m != nil {
		return m.Snapshot(*r.epoch.Load())
	}
	return monitor.Snapshot{}, false
}

// announceFirstCrashes announces the first crashes of a run, and reports whether there have been
// any. Once it has found a crash it stops checking, because every further check would fetch the
// logs again.
func (r *loadPhase) announceFirstCrashes(ctx context.Context, exits monitor.Snapshot, h []harness.Op) bool {
	if r.crashed.Load() {
		return true
	}
	found := unexplainedCrashes(ctx, exits, h)
	if len(found.Anomalies) > 0 && r.checkNothingRemoved(ctx) == nil && !r.crashed.Swap(true) {
		for i, a := range found.Anomalies {
			r.announceViolation(a)
			found.Anomalies[i].Ops = nil // the history does not have these lines yet
		}
		r.recording.announced.Add(found, found.Anomalies)
	}
	return r.crashed.Load()
}

// unexplainedCrashes returns the crashes and exits that no fault of a partial history explains. It
// reads the logs only after such an exit.
func unexplainedCrashes(ctx context.Context, exits monitor.Snapshot, h []harness.Op) harness.Finding {
	if isInjecting(h) {
		return harness.Finding{}
	}

	var f harness.Finding
	for _, logs := range []bool{false, true} {
		f = crash.Checker().Check(ctx, concatAndRenumber(h, exits.Lines(ctx, logs)))
		if f.Verdict != harness.Invalid || ctx.Err() != nil {
			return harness.Finding{}
		}
	}

	// An exit during a fault may still be excused, if the node comes back.
	f.Anomalies = slices.DeleteFunc(f.Anomalies, func(a harness.Anomaly) bool {
		return a.Kind == crash.UnexplainedExit && len(a.Faults) > 0
	})
	return f
}

// isInjecting reports whether a fault of a partial history is still being injected. It may have stopped
// nodes already, but the history does not say so yet.
func isInjecting(h []harness.Op) bool {
	return slices.ContainsFunc(timeline.Attempts(h), func(w timeline.Window) bool {
		return w.From == 0 && w.Healed == timeline.Forever
	})
}

// concatAndRenumber concatenates lists of lines into one history, and renumbers the lines.
func concatAndRenumber(lines ...[]harness.Op) []harness.Op {
	h := slices.Concat(lines...)
	for i := range h {
		h[i].Index = i
	}
	return h
}

// announceViolation tells the user of a violation while the run goes on. The run's folder keeps the
// proof even if the run is interrupted.
func (r *loadPhase) announceViolation(a harness.Anomaly) {
	note := fmt.Sprintf("found %s: %s (%s)", a.Kind, label.Statement(a), r.recording.Dir)
	r.progress.addUndroppableNote(func(p *Progress) { p.Note, p.Violation = note, &a })
}

// findProvisionalViolations returns the invalid findings for a partial history. They are not a
// verdict: a missing element may still reappear, and lost writes show only in the final reads.
func findProvisionalViolations(
	ctx context.Context, checkers []harness.Checker, h *batch.History,
) (invalid []harness.Finding) {
	for _, c := range checkers {
		var f harness.Finding
		// A checker that panics does so again at the end, where it is reported.
		_ = panics.Catch(func() error {
			f = answers.Review(h, func(h *batch.History) harness.Finding { return batch.Check(ctx, c, h) })
			return nil
		})
		if f.Verdict == harness.Invalid {
			f.Checker = cmp.Or(f.Checker, c.Name())
			invalid = append(invalid, f)
		}
	}
	return invalid
}
