package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/script"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/legacy"
	"cartwheel/harness/verdict"
	"cartwheel/internal/interrupt"
	"cartwheel/internal/panics"
)

// Conclude checks a recording, and writes the verdict and the reports into the run's folder. If ctx
// ends, the checkers get only a few more seconds.
func Conclude(ctx context.Context, o Options, rec *Recording) (harness.Result, error) {
	o = o.withDefaults()
	budget := o.CheckBudget
	checking, release := interrupt.WithGracePeriod(ctx)
	defer release()

	h := cmp.Or(rec.batches, batch.Of(rec.History))
	if o.Progress != nil {
		s := verdict.CountCompletions(h)
		show := func(note string) {
			o.Progress(Progress{Phase: Checking, Remaining: budget, Note: note, OK: s.OK, Fail: s.Fail, Info: s.Info})
		}
		show(fmt.Sprintf("checking %d history lines", h.Len()))
		checking = batch.WithProgressFunc(checking, show)
	}

	a := assessRun(checking, rec.Plan, o.Workload, h, budget)
	a.Started, a.Dir = rec.Started, rec.Dir
	a.KeepAnnounced(rec.announced.All(), h)
	if rec.Err != nil {
		a.AddTrouble(troubleKind(ctx, rec.Err, h), rec.Err.Error())
	}

	res := a.Decide()
	if o.Series != nil && (res.Verdict == harness.Valid || res.Thin) {
		o.Series.earlierRuns.Remember(rec.Plan, o.Workload, o.Series.WriteOnce, h)
	}

	var stopErr error
	if rec.saveDataAndStop != nil {
		_ = saveVerdict(res) // in case the process is killed meanwhile; it is saved again below
		if stopErr = rec.saveDataAndStop(ctx, res); stopErr != nil {
			a.AddTrouble(troubleKind(ctx, stopErr, h), stopErr.Error())
			res = a.Decide()
		}
	}
	if rec.Dir == "" {
		return res, stopErr
	}

	errs := []error{stopErr, saveVerdict(res)}
	if rec.Attach != nil {
		errs = append(errs, panics.Catch(func() error { return rec.Attach(res, rec.History) }))
	}
	if o.Report != nil {
		if err := panics.Catch(func() error { return o.Report(res.Dir, res, h) }); err != nil {
			errs = append(errs, fmt.Errorf("write report: %w", err))
		}
	}
	return res, errors.Join(errs...)
}

// Check returns the verdict for a history and its plan. The same input gives the same verdict,
// unless a checker runs out of time.
//
// A run is Valid only if all checkers find it valid, it finished, some operations succeeded, every
// planned fault was verified, every required event occurred, and every claim that it exercises was
// checked.
func Check(
	ctx context.Context, p harness.Plan, w harness.Workload, h []harness.Op, budget time.Duration,
) harness.Result {
	return assessRun(ctx, p, w, batch.Of(h), budget).Decide()
}

// assessRun checks the history of a whole run.
func assessRun(
	ctx context.Context, p harness.Plan, w harness.Workload, h *batch.History, budget time.Duration,
) *verdict.Assessment {
	return verdict.Assess(ctx, p, w, h, h.Validate(true), budget, true)
}

// CheckDir checks a stored run again, given its folder or a history file. find returns the workload
// for the plan that is stored beside the history. Without a plan, CheckDir derives one from the
// history, which then need not be complete. The caller closes the history, also after an error.
func CheckDir(
	ctx context.Context, path string, find func(harness.Plan) (harness.Workload, error), budget time.Duration,
) (harness.Result, *batch.History, error) {
	file := path
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		file = filepath.Join(path, historyFile)
	}

	h, notes, err := batch.ReadFile(ctx, file)
	if err != nil {
		return harness.Result{}, batch.Of(nil), fmt.Errorf("%w: %w", ErrStored, err)
	}

	dir := filepath.Dir(file)
	var stored harness.Result
	err = fs.ErrNotExist
	// other files in the folder hold only parts of the run
	if filepath.Base(file) == historyFile {
		stored, err = Stored(dir)
	}

	isWholeRun := err == nil
	switch {
	case errors.Is(err, fs.ErrNotExist):
		stored.Plan = verdict.InferPlan(h)
	case err != nil:
		return harness.Result{}, h, err
	}

	w, err := find(stored.Plan)
	if err != nil {
		return harness.Result{}, h, fmt.Errorf("find workload: %w", err)
	}

	a := verdict.Assess(ctx, stored.Plan, w, h, h.Validate(true), budget, isWholeRun)
	a.Started, a.Dir = stored.Started, dir
	if stored.Trouble != "" { // the history does not record this
		a.AddTrouble(doubt.Of(stored)[0].Kind, stored.Trouble)
	}
	a.AddRemarks(notes...)
	return a.Decide(), h, nil
}

// ErrStored marks a stored run that cannot be read.
var ErrStored = errors.New("no run can be read")

// Stored reads the result of a run from its folder. Errors are [ErrStored].
func Stored(dir string) (harness.Result, error) {
	data, err := os.ReadFile(filepath.Join(dir, verdictFile))
	if err != nil {
		return harness.Result{}, fmt.Errorf("%w: read verdict: %w", ErrStored, err)
	}

	res, err := legacy.DecodeResult(data)
	if err != nil {
		return harness.Result{}, fmt.Errorf("%w: %s is damaged: %w", ErrStored, filepath.Join(dir, verdictFile), err)
	}
	res.Dir = dir
	return res, nil
}

// troubleKind returns the kind of doubt about a run that has ended with an error.
func troubleKind(ctx context.Context, err error, h *batch.History) harness.DoubtKind {
	switch {
	case errors.Is(err, ErrNotCleanedUp):
		return doubt.NotCleanedUp
	case errors.Is(err, errContainerRemoved):
		return doubt.ContainerRemoved
	case ctx.Err() != nil && errors.Is(err, context.Cause(ctx)):
		return doubt.Unfinished
	case errors.Is(err, script.ErrMistake):
		return doubt.ScriptMistake
	case h.Len() == 0:
		return doubt.NotStarted
	}
	return doubt.Other
}
