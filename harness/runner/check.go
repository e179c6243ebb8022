package runner

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/batch"
	"cartwheel/internal/checker/crash"
)

// Conclude checks a recording, and writes the verdict and the reports into the run's folder. If ctx
// ends, the checkers get only a few more seconds.
func Conclude(ctx context.Context, o Options, rec *Recording) (harness.Result, error) {
	o = o.withDefaults()
	budget := o.CheckBudget
	if ctx.Err() != nil {
		budget = min(budget, 10*time.Second)
	}
	checking, release := withGracePeriod(ctx)
	defer release()

	h := cmp.Or(rec.batches, batch.Of(rec.History))
	if o.Progress != nil {
		s := countCompletions(h)
		show := func(note string) {
			o.Progress(Progress{Phase: Judging, Remaining: budget, Note: note, OK: s.OK, Fail: s.Fail, Info: s.Info})
		}
		show(fmt.Sprintf("checking %d history lines", h.Len()))
		checking = batch.WithProgressFunc(checking, show)
	}

	res := checkRun(checking, rec.Plan, o.Workload, h, budget)
	res.Started, res.Dir = rec.Started, rec.Dir
	if rec.Trouble != nil {
		res = withRunProblem(res, rec.Trouble.Error())
	}
	if o.Series != nil && (res.Verdict == harness.Valid || res.Thin) {
		o.Series.rememberWrites(rec.Plan, o.Workload, h)
	}
	var stopErr error
	if rec.saveDataAndStop != nil {
		if stopErr = rec.saveDataAndStop(ctx, res); stopErr != nil {
			res = withRunProblem(res, stopErr.Error())
		}
	}
	if rec.Dir == "" {
		return res, stopErr
	}
	var junit bytes.Buffer
	errs := []error{
		stopErr,
		saveJSON(filepath.Join(rec.Dir, verdictFile), res),
		JUnit(&junit, res),
		saveFile(filepath.Join(rec.Dir, junitFile), junit.Bytes()),
	}
	if rec.Attach != nil {
		errs = append(errs, catchPanic(func() error { return rec.Attach(res, rec.History) }))
	}
	if err := catchPanic(func() error { return writeReports(ctx, o, res, h) }); err != nil {
		errs = append(errs, fmt.Errorf("write report: %w", err))
	}
	return res, errors.Join(errs...)
}

func writeReports(ctx context.Context, o Options, res harness.Result, h *batch.History) error {
	if report := batch.RunOptionsFrom(ctx).Report; report != nil {
		if err := report(res.Dir, res, h); err != nil {
			return err
		}
	}
	if o.Report == nil {
		return nil
	}

	lines, err := h.All()
	if err != nil {
		return err
	}
	return o.Report(res.Dir, res, lines)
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
	return checkRun(ctx, p, w, batch.Of(h), budget)
}

// checkRun is [Check] for a history that need not be in memory.
func checkRun(
	ctx context.Context, p harness.Plan, w harness.Workload, h *batch.History, budget time.Duration,
) harness.Result {
	return checkHistory(ctx, p, w, h, h.Validate(true), budget, true)
}

// CheckModel checks a history from any source with the given checkers. It needs no plan: the only
// other condition is that some operations succeeded. If unique is set, two puts of a key must not
// write the same value.
func CheckModel(
	ctx context.Context, name string, checkers []harness.Checker, unique bool, h []harness.Op, budget time.Duration,
) harness.Result {
	return CheckModelBatches(ctx, name, checkers, unique, batch.Of(h), budget)
}

// CheckModelBatches is [CheckModel] for a history that need not be in memory.
func CheckModelBatches(
	ctx context.Context, name string, checkers []harness.Checker, unique bool, h *batch.History, budget time.Duration,
) harness.Result {
	p := inferPlan(h)
	p.Suite, p.Workload = name, name
	// faults are shown in the report, but need no verification
	p.Nemesis, p.Schedule = "none", []harness.Fault{}
	return checkHistory(ctx, p, harness.Workload{Checkers: checkers}, h, h.Validate(unique), budget, false)
}

// CheckDir checks a stored run again, given its folder or a history file. find returns the workload
// for the plan that is stored beside the history. Without a plan, CheckDir derives one from the
// history, which then need not be complete.
func CheckDir(
	ctx context.Context, path string, find func(harness.Plan) (harness.Workload, error), budget time.Duration,
) (harness.Result, []harness.Op, error) {
	res, h, err := CheckDirBatches(ctx, path, find, budget)
	defer h.Close()

	lines, loadErr := h.All()
	return res, lines, cmp.Or(err, loadErr)
}

// CheckDirBatches is [CheckDir] for a history that need not fit into memory. The caller closes the
// history, also after an error.
func CheckDirBatches(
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
		stored.Plan = inferPlan(h)
	case err != nil:
		return harness.Result{}, h, err
	}

	w, err := find(stored.Plan)
	if err != nil {
		return harness.Result{}, h, fmt.Errorf("find workload: %w", err)
	}

	res := checkHistory(ctx, stored.Plan, w, h, h.Validate(true), budget, isWholeRun)
	res.Started, res.Dir = stored.Started, dir
	if stored.Trouble != "" { // the history does not record this
		res = withRunProblem(res, stored.Trouble)
	}
	res.Reasons = append(res.Reasons, notes...)
	return res, h, nil
}

// ErrStored marks a stored run that cannot be read.
var ErrStored = errors.New("no run can be read")

// Stored reads the result of a run from its folder. Errors are [ErrStored].
func Stored(dir string) (harness.Result, error) {
	var res harness.Result
	data, err := os.ReadFile(filepath.Join(dir, verdictFile))
	if err != nil {
		return res, fmt.Errorf("%w: read verdict: %w", ErrStored, err)
	}
	if err := json.Unmarshal(data, &res); err != nil {
		return harness.Result{}, fmt.Errorf("%w: %s is damaged: %w", ErrStored, filepath.Join(dir, verdictFile), err)
	}
	res.Dir = dir
	return res, nil
}

func checkHistory(
	ctx context.Context,
	p harness.Plan,
	w harness.Workload,
	h *batch.History,
	malformedErr error,
	budget time.Duration,
	isWholeRun bool,
) harness.Result {
	p.Terms.Says = cmp.Or(w.Terms.Says, p.Terms.Says) // a stored run may have older wording
	outline := h.Outline()
	res := harness.Result{
		Plan:           p,
		Stats:          countCompletions(h),
		Latency:        latencyPercentiles(h),
		Phases:         phaseRecords(outline),
		Faults:         faultRecords(h),
		Events:         []harness.EventRecord{},
		Findings:       []harness.Finding{},
		Logged:         crash.LoggedEvents(outline),
		NeverSucceeded: functionSuccessesOf(outline).neverSucceeded(),
	}
	if isWholeRun && len(w.Checkers) > 0 {
		w.Checkers = withEarlierRunsChecker(withCrashChecker(withCopiesChecker(w, p, outline), outline), outline)
	}
	var doubts []string
	if malformedErr != nil {
		// Checkers would report nonsense for a malformed history.
		doubts = append(doubts, fmt.Sprintf("the history is malformed: %v", malformedErr))
	} else {
		res.Findings = runCheckers(ctx, passPlanToCheckers(w.Checkers, p), h, budget)
		res.Findings = separateClockCollisions(ctx, res, w.Checkers, h, budget)
		addLikelyTriggers(res, h.Excerpt(res.Findings...))
		res.Claims = collectClaims(res, h)
	}
	if len(w.Checkers) == 0 {
		doubts = append(doubts, "nothing was checked")
	}
	if isWholeRun {
		doubts = append(doubts, incompleteRunDoubts(outline)...)
	}
	doubts = append(doubts, noSuccessDoubts(res.Stats)...)
	doubts = append(doubts, unverifiedFaultDoubts(p, res.Faults)...)
	doubts = append(doubts, bypassedPartitionDoubts(res)...)
	mixed, unmixed := mixedVersionCoverage(p, res.Faults, h)
	unwritten, untested := powerLossCoverageGaps(res.Faults)
	if blamesPowerLoss(res) {
		unwritten = nil
	}
	unaimed := append(unreachedPointDoubts(res.Faults), unwritten...)
	doubts = slices.Concat(doubts, unmixed, unaimed)
	var eventDoubts []string
	res.Events, res.Missing, eventDoubts = countRequiredEvents(p, w.Events, h)
	unchecked := uncheckedClaimDoubts(res)
	doubts = slices.Concat(doubts, eventDoubts, unchecked)
	if err := h.Err(); err != nil { // checkers may have seen only a part of the history
		res.Findings, res.Claims, res.Missing = []harness.Finding{}, nil, nil
		res.Verdict, res.Reasons = harness.Unknown, []string{"the history was not checked: " + err.Error()}
		return res
	}

	ofCheckers, _ := decideVerdict(res, nil)
	res.Verdict, res.Reasons = decideVerdict(res, doubts)
	addRoleFaultCoverage(&res)
	addRefusingNodesReason(&res, outline)
	res.Reasons = slices.Concat(refusedWriteReasons(res, h), res.Reasons, mixed, untested, lowRateRemarks(res))
	addUnconnectedReason(&res, h)
	thin := len(doubts) ==
		len(res.Missing)+countFaultsWithoutTarget(res.Faults)+len(unmixed)+len(unaimed)+len(unchecked)
	res.Thin = ofCheckers == harness.Valid && len(doubts) > 0 && thin
	if ofCheckers != harness.Valid && !thin {
		res.Doubts = doubts
	}
	return res
}
