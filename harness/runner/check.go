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
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"cartwheel/harness"
	"cartwheel/harness/counterexample"
	"cartwheel/harness/history"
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
	if o.Progress != nil {
		s := statsOf(rec.History)
		o.Progress(Progress{
			Phase: Judging, Remaining: budget, Note: fmt.Sprintf("checking %d history lines",
				len(rec.History)),
			OK: s.OK, Fail: s.Fail, Info: s.Info,
		})
	}
	checking, release := withGrace(ctx)
	defer release()
	res := Judge(checking, rec.Plan, o.Workload, rec.History, budget)
	res.Started, res.Dir = rec.Started, rec.Dir
	if rec.Trouble != nil {
		res = troubled(res, rec.Trouble.Error())
	}
	if o.Series != nil && (res.Verdict == harness.Valid || res.Thin) {
		o.Series.remember(rec, o.Workload)
	}
	var stopped error
	if rec.release != nil {
		if stopped = rec.release(ctx, res); stopped != nil {
			res = troubled(res, stopped.Error())
		}
	}
	if rec.Dir == "" {
		return res, stopped
	}
	var junit bytes.Buffer
	errs := []error{
		stopped,
		saveJSON(filepath.Join(rec.Dir, verdictFile), res),
		JUnit(&junit, res),
		saveFile(filepath.Join(rec.Dir, junitFile), junit.Bytes()),
	}
	if rec.Attach != nil {
		errs = append(errs, guarded(func() error { return rec.Attach(res, rec.History) }))
	}
	if o.Report != nil {
		if err := guarded(func() error { return o.Report(rec.Dir, res, rec.History) }); err != nil {
			errs = append(errs, fmt.Errorf("write report: %w", err))
		}
	}
	return res, errors.Join(errs...)
}

// Judge returns the verdict for a history and its plan. The same input gives the same verdict,
// unless a checker runs out of time.
//
// A run is Valid only if all checkers find it valid, it finished, some operations succeeded, every
// planned fault was verified, every required event occurred, and every claim that it exercises was
// checked.
func Judge(ctx context.Context, p harness.Plan, w harness.Workload, h []harness.Op,
	budget time.Duration,
) harness.Result {
	return judge(ctx, p, w, h, history.Validate, budget, true)
}

// JudgeModel checks a history from any source with the given checkers. It needs no plan: the only
// other condition is that some operations succeeded. If unique is set, two puts of a key must not
// write the same value.
func JudgeModel(ctx context.Context, name string, checkers []harness.Checker, unique bool,
	h []harness.Op, budget time.Duration,
) harness.Result {
	p := planOf(h)
	p.Suite, p.Workload = name, name
	// faults are shown in the report, but need no verification
	p.Nemesis, p.Schedule = "none", []harness.Fault{}
	formed := history.WellFormed
	if unique {
		formed = history.Validate
	}
	return judge(ctx, p, harness.Workload{Checkers: checkers}, h, formed, budget, false)
}

// JudgeDir checks a stored run again, given its folder or a history file. find returns the workload
// for the plan that is stored beside the history. Without a plan, JudgeDir derives one from the
// history, which then need not be complete.
func JudgeDir(ctx context.Context, path string, find func(harness.Plan) (harness.Workload, error),
	budget time.Duration,
) (harness.Result, []harness.Op, error) {
	file := path
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		file = filepath.Join(path, historyFile)
	}
	h, notes, err := history.ReadFile(file)
	if err != nil {
		return harness.Result{}, nil, fmt.Errorf("%w: %w", ErrStored, err)
	}
	dir := filepath.Dir(file)
	var stored harness.Result
	err = fs.ErrNotExist
	// other files in the folder hold only parts of the run
	if filepath.Base(file) == historyFile {
		stored, err = Stored(dir)
	}
	whole := err == nil
	switch {
	case errors.Is(err, fs.ErrNotExist):
		stored.Plan = planOf(h)
	case err != nil:
		return harness.Result{}, h, err
	}
	w, err := find(stored.Plan)
	if err != nil {
		return harness.Result{}, h, fmt.Errorf("find workload: %w", err)
	}
	res := judge(ctx, stored.Plan, w, h, history.Validate, budget, whole)
	res.Started, res.Dir = stored.Started, dir
	if stored.Trouble != "" { // the history does not record this
		res = troubled(res, stored.Trouble)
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
		return harness.Result{}, fmt.Errorf("%w: %s is damaged: %w", ErrStored, filepath.Join(dir,
			verdictFile), err)
	}
	res.Dir = dir
	return res, nil
}

func judge(ctx context.Context, p harness.Plan, w harness.Workload, h []harness.Op,
	formed func([]harness.Op) error, budget time.Duration, whole bool,
) harness.Result {
	p.Terms.Says = cmp.Or(w.Terms.Says, p.Terms.Says) // a stored run may have older wording
	res := harness.Result{
		Plan: p, Stats: statsOf(h), Latency: latencyOf(h), Phases: phasesOf(h),
		Faults: faultsOf(h), Events: []harness.EventRecord{}, Findings: []harness.Finding{},
		Logged: crash.Events(h), NeverSucceeded: functionSuccessesOf(h).neverSucceeded(),
	}
	if whole && len(w.Checkers) > 0 {
		w.Checkers = withEarlier(withCrashes(withReplicas(w, p, h), h), h)
	}
	var doubts []string
	if err := formed(h); err != nil {
		// Checkers would report nonsense for a malformed history.
		doubts = append(doubts, fmt.Sprintf("the history is malformed: %v", err))
	} else {
		res.Findings = findings(ctx, briefed(w.Checkers, p), h, budget)
		explainAnomalies(res, h)
		res.Claims = claimsOf(res, h)
	}
	if len(w.Checkers) == 0 {
		doubts = append(doubts, "nothing was checked")
	}
	if whole {
		doubts = append(doubts, incomplete(h)...)
	}
	doubts = append(doubts, idle(res.Stats)...)
	doubts = append(doubts, unverified(p, res.Faults)...)
	doubts = append(doubts, untouched(res)...)
	mixed, unmixed := mixedVersions(p, res.Faults, h)
	unwritten, untested := powerCoverage(res.Faults)
	if blamesPowerLoss(res) {
		unwritten = nil
	}
	unaimed := append(unreached(res.Faults), unwritten...)
	doubts = slices.Concat(doubts, unmixed, unaimed)
	var eventDoubts []string
	res.Events, res.Missing, eventDoubts = eventsOf(p, w.Events, h)
	unchecked := missedClaims(res)
	doubts = slices.Concat(doubts, eventDoubts, unchecked)
	ofCheckers, _ := decide(res, nil)
	res.Verdict, res.Reasons = decide(res, doubts)
	noteRoleCoverage(&res)
	nameRefusing(&res, h)
	res.Reasons = slices.Concat(refusedWrites(res, h), res.Reasons, mixed, untested)
	thin := len(doubts) == len(res.Missing)+missed(res.Faults)+len(unmixed)+len(unaimed)+
		len(unchecked)
	res.Thin = ofCheckers == harness.Valid && len(doubts) > 0 && thin
	if ofCheckers != harness.Valid && !thin {
		res.Doubts = doubts
	}
	return res
}

// briefed passes the plan to the checkers that implement [harness.Briefed].
func briefed(checkers []harness.Checker, p harness.Plan) []harness.Checker {
	out := slices.Clone(checkers)
	for i, c := range out {
		if b, ok := c.(harness.Briefed); ok {
			out[i] = b.Brief(p)
		}
	}
	return out
}

// findings runs the checkers, two at a time. Each has its own time limit.
func findings(ctx context.Context, checkers []harness.Checker, h []harness.Op,
	budget time.Duration,
) []harness.Finding {
	out := make([]harness.Finding, len(checkers))
	var some errgroup.Group
	some.SetLimit(2) // checkers use several cores themselves
	for i, c := range checkers {
		some.Go(func() error {
			out[i] = finding(ctx, c, h, budget)
			return nil
		})
	}
	_ = some.Wait() // errors are in the findings
	return out
}

// Limits of the search for small counterexamples. Only the first few anomalies of each kind get a
// counterexample, because people read only those.
const (
	coresMax   = 2
	coreBudget = 3 * time.Second
)

// cores minimizes the counterexamples of the first anomalies of each kind. It skips checkers that
// need the plan, because they also depend on faults, which a minimized history lacks.
func cores(ctx context.Context, c harness.Checker, h []harness.Op, f *harness.Finding) {
	if _, ok := c.(harness.Briefed); ok {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, coreBudget)
	defer cancel()
	if member, ok := c.(interface{ Alone() harness.Checker }); ok {
		c = member.Alone()
	}
	if _, ok := c.(interface{ ExplainsMinimally() }); ok {
		return
	}
	looked := make(map[string]int)
	for i := range f.Anomalies {
		a := &f.Anomalies[i]
		if looked[a.Kind]++; looked[a.Kind] <= coresMax && f.Verdict == harness.Invalid {
			a.Core = counterexample.Of(ctx, c, h, *f, *a)
		}
	}
}

// finding runs one checker. If the checker panics or exceeds its time limit, the result is
// Unknown, and other checkers are not affected.
func finding(ctx context.Context, c harness.Checker, h []harness.Op,
	budget time.Duration,
) harness.Finding {
	ctx, cancel := context.WithTimeoutCause(ctx, budget, fmt.Errorf(
		"its time of %v is over; 'cartwheel check --budget' gives it more", budget))
	defer cancel()
	unknown := func(summary string) harness.Finding {
		return harness.Finding{Checker: c.Name(), Verdict: harness.Unknown, Summary: summary}
	}
	result := make(chan harness.Finding, 1)
	// Nothing waits for wg: a checker that ignores its time limit must not delay the verdict.
	var wg sync.WaitGroup
	wg.Go(func() {
		var f harness.Finding
		if err := guarded(func() error {
			f = c.Check(ctx, h)
			cores(ctx, c, h, &f)
			return nil
		}); err != nil {
			f = unknown(fmt.Sprintf("the checker failed: %v", err))
		}
		result <- f
	})
	late := time.NewTimer(budget + budget/4 + time.Second)
	defer late.Stop()
	select {
	case f := <-result:
		if f.Checker == "" {
			f.Checker = c.Name()
		}
		return f
	case <-late.C:
		return unknown(fmt.Sprintf("the checker did not return within its budget of %v", budget))
	}
}
