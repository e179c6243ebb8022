package hunt

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/launch"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/interrupt"
	"cartwheel/nemesis/schedule"
)

// violatingRunGrace is how long a run with a violation may go on after its load and the time to
// settle.
const violatingRunGrace = 90 * time.Second

// An attempt is the run of a round.
type attempt struct {
	round       round
	observer    *historyObserver
	control     *interrupt.Control
	ended       chan struct{} // closed after the run has been evaluated
	endLoadAt   time.Time
	silentUntil time.Time // see [Hunt.reportWait]

	earlierSeeds          []uint64      // that its cluster had run
	earlierKinds          []string      // of the faults that its cluster had
	clusterName           string        // see [pooledCluster.name]
	ranBesideOtherCluster bool          // another cluster of the hunt was running beside it
	provisionalEntries    []int         // the indices of its provisional entries
	failedAfter           time.Duration // the hunt's time at its first violation, if it announced one

	harness.Result
	measurements   []failure.Measurement // only in a hunt with a baseline
	err            error
	took           time.Duration
	interrupted    bool     // the hunt has stopped the run
	missedDeadline bool     // the deadline was the reason for that
	cutOff         bool     // see [attempt.saysNothing]
	lacksFunction  bool     // see [Hunt.recordFunctionSupport]
	gaps           []string // what the hunt leaves out because of this run
	leaderless     bool     // the store has turned out to have no leader
	isPresumed     bool     // only doubtful answers make the result invalid
	evaluated      bool
	endedAtHang    atomic.Bool // see round.EndsAtHang
}

// stop stops a run whose remainder cannot change the result of the hunt.
func (a *attempt) stop() { a.control.Stop(errEnough) }

// example returns how the result of the hunt refers to the run.
func (a *attempt) example() result.Example {
	return result.Example{Seed: a.round.Seed, Repeat: a.Plan.Repeat, Run: relativeRunPath(a.Dir)}
}

// wasStoppedAsUnneeded reports whether the hunt has stopped the run for another reason than time.
func (a *attempt) wasStoppedAsUnneeded() bool { return a.interrupted && !a.missedDeadline }

// wasShortened reports whether the run has not had its whole load and its whole check.
func (a *attempt) wasShortened() bool {
	return a.interrupted || doubt.Has(a.Result, doubt.LoadEndedEarly)
}

// saysNothing reports whether the hunt alone is to blame that the run has no verdict: it has not
// needed the run, or has left the load too short for some check. A doubt about the store always
// counts.
func (a *attempt) saysNothing() bool {
	switch {
	case a.Verdict != harness.Unknown, a.Thin, doubt.Has(a.Result, doubt.NotCleanedUp):
		return false
	case a.wasStoppedAsUnneeded():
		return !a.observer.memberChangeStuck.Load()
	}
	return a.wasShortened() && len(doubt.Of(a.Result).Except(doubt.Coverage, doubt.Setup)) == 0
}

// isStartingNodes reports whether the run has a new cluster, which has not answered yet.
func (a *attempt) isStartingNodes() bool {
	return len(a.earlierSeeds) == 0 && !a.observer.answered.Load()
}

// wasCrowdedOut reports whether the hunt's other clusters may have taken the processors from the
// run.
func (a *attempt) wasCrowdedOut() bool {
	return a.ranBesideOtherCluster && (a.observer.overloaded.Load() || doubt.Has(a.Result, doubt.Overloaded))
}

// hadInfrastructureError reports whether the harness or the cluster has failed.
func (a *attempt) hadInfrastructureError() bool {
	return a.err != nil && !a.interrupted && !isConfigRefusal(a.err)
}

// startRound starts the goroutine of a round.
func (h *Hunt) startRound(ctx context.Context, r round) {
	p := h.planner
	if p.needsSeedForVerdict() && r.countsAsSeedRun() && r.Answers == 0 && p.completedSeeds() == 0 {
		h.warnOfOverrun(r)
	}
	if r.UsesOvertime && p.timeLeftWithout(0) < r.Time {
		h.printNoteOnce(fmt.Sprintf("the budget has ended, but a failure may be a regression: "+
			"replays go on for at most %v (--overtime)", p.overtime))
	}
	if (p.endsWithBudget(r) || r.Limit == "") && !r.isIndivisible() {
		r.FaultsUntil = p.faultDeadline(r)
	}

	a := h.newAttempt(r)
	c, surplus := h.clusters.acquire(r, a.observer)
	a.notePastOf(c)
	c.Points = map[string]int{}
	addCounts(c.Points, p.earlier.Points)
	addCounts(c.Points, p.part.Tally.Points.Calls)

	for _, other := range h.running {
		a.ranBesideOtherCluster, other.ranBesideOtherCluster = true, true
	}

	// A failure that needs no fault must get its name from the control run.
	controls := filter(h.running, func(other *attempt) bool { return other.round.isControl() })
	h.running, a.ended = append(h.running, a), make(chan struct{})
	running, control := interrupt.ForRun(ctx)
	a.control = control
	h.workers.Go(func() {
		defer a.stop()
		if err := h.giveUpClusters(ctx, surplus...); err != nil {
			a.Result, a.err = engine.NotStartedResult(err)
		} else {
			h.runAttempt(running, a, c)
		}
		for _, earlier := range controls {
			<-earlier.ended
		}

		h.callInLoop(func() { h.finishAttempt(ctx, a) }) // first, because stopping nodes takes a while
		close(a.ended)
		var err error
		keep := c.isReusableAfter(r, a.Result)
		if !keep {
			err = h.giveUpClusters(ctx, c)
		}
		h.callInLoop(func() {
			h.handleCleanUpError(errors.Join(a.err, err))
			h.clusters.release(c, keep)
			h.running = filter(h.running, func(other *attempt) bool { return other != a })
		})
	})
}

func (h *Hunt) newAttempt(r round) *attempt {
	return &attempt{
		round: r, observer: newHistoryObserver(r),
		silentUntil: time.Now().Add(r.Time + silenceMax), endLoadAt: time.Now().Add(h.planner.timeLimit(r)),
	}
}

func (a *attempt) notePastOf(c *pooledCluster) {
	a.earlierSeeds, a.earlierKinds = slices.Clone(c.seeds), c.pastFaultKinds
}

// runAttempt runs an attempt on a cluster.
func (h *Hunt) runAttempt(ctx context.Context, a *attempt, c *pooledCluster) {
	began, r := time.Now(), a.round
	var t engine.Test
	var err error
	if h.callInLoop(func() { t, err = h.prepareTest(r) }); err != nil {
		a.Result, a.err = engine.NotStartedResult(err)
		return
	}

	a.Result, err = launch.Run(ctx, launch.Job{Test: t, Env: h.newRunEnv(a, c)})
	presumed := verdict.Presume(a.Result)
	a.Result, a.isPresumed = presumed, presumed.Verdict != a.Verdict
	a.err = errors.Join(err, c.recordRun(r, a.Result, h.offer.StartsNodes))
	a.took, a.interrupted = time.Since(began), ctx.Err() != nil
	a.missedDeadline = isPastDeadline(ctx)
	a.cutOff = a.saysNothing()

	if h.baseline != nil {
		a.clusterName = c.name
		a.measurements, err = a.measureDegradations()
		a.err = errors.Join(a.err, err)
	}
}

// newRunEnv returns what the run of an attempt has besides its test.
func (h *Hunt) newRunEnv(a *attempt, c *pooledCluster) launch.Env {
	r := a.round
	env := h.Job.Env
	env.Results, env.Series, env.NoLoad = filepath.Join(h.Folder, runsFolder), &c.Series, r.Purpose == forStuckChange
	env.AlwaysReport = failure.IsDegradation(r.About) && !r.OnBaseline
	env.Journal = a.observer
	if !r.OnBaseline {
		env.UsualErrors = &h.usualErrors
	}
	env.Note = a.observer.noteSetupStep
	env.Planned = func(p harness.Plan, dir string) { a.Plan, a.Dir = p, dir }
	env.Progress = func(p runner.Progress) { h.onProgress(a, p) }

	mayBeAboutProbe := r.Purpose == forComparison && len(r.Faults) == 0
	if !mayBeAboutProbe {
		env.ProbeCache = &h.probeCache
	}
	if r.isPartOfSearch() {
		env.CrashPoints = h.crashPoints
	}
	if r.Purpose == forControl {
		env.OnLeaderless = func() { a.leaderless = true }
	}
	return env
}

// prepareTest returns the test of a round's run. If the round has a schedule, it writes that to a
// file.
func (h *Hunt) prepareTest(r round) (engine.Test, error) {
	t := withChoices(h.Job.Test, r.Test)
	t.Settings = slices.Concat(r.Settings, h.Job.Settings)
	t.Workload = cmp.Or(h.secretWorkloadCommands[t.Workload], t.Workload)
	if len(r.Faults) > 0 {
		t.Schedule = filepath.Join(h.Folder, fmt.Sprintf("faults-%s.json", r.testID()))
		data, err := schedule.Encode(r.Faults)
		// Another replay of the same test may be reading the file.
		if written, _ := os.ReadFile(t.Schedule); err == nil && !bytes.Equal(written, data) {
			err = os.WriteFile(t.Schedule, data, 0o644)
		}
		if err != nil {
			return t, err
		}
	}

	if r.OnBaseline {
		t = h.baseline.Apply(t)
	}
	return t, nil
}

// onProgress takes the progress of a run, and ends the run if waiting would only use up the budget.
func (h *Hunt) onProgress(a *attempt, p runner.Progress) {
	h.reportWait(a, p)

	if p.Phase == harness.Load && p.Elapsed >= shortestLoad && time.Now().After(a.endLoadAt) {
		a.control.EndLoad(errBudget)
	}
	if a.observer.memberChangeStuck.Load() ||
		a.round.Purpose == forStuckChange && a.observer.membershipReverted.Load() {
		a.stop()
	}
	if a.round.EndsAtHang && a.observer.failsLateInFinalReads() {
		a.endedAtHang.Store(true)
		a.stop()
	}
	if p.Violation == nil {
		return
	}
	h.callInLoop(func() { h.announceViolation(a, p) })

	// The bug often keeps a membership change from ending, too. But with a list of known failures,
	// the rest of the run could show that the violation is one of them.
	if len(h.known.Failures) > 0 {
		return
	}

	time.AfterFunc(p.Remaining+cmp.Or(h.offer.TimeLimits.Settle, harness.DefaultSettle)+violatingRunGrace, a.stop)
	if h.FailFast && h.baseline == nil {
		a.control.EndLoad(errEnough)
	}
}

// finishAttempt evaluates, records and prints a run. A new failure always counts, even if the hunt
// was interrupted or has met an error since.
func (h *Hunt) finishAttempt(ctx context.Context, a *attempt) {
	a.evaluated = true
	if a.Dir == "" && a.hadInfrastructureError() && !a.round.OnBaseline { // as when the engine is gone
		h.abort(a.err)
	}
	if errors.Is(a.err, harness.ErrValueSize) && h.Job.ValueSize != "" && !a.round.OnBaseline {
		h.abort(a.err) // every other run would have values of that size too
	}

	p, before := h.planner, slices.Clone(h.log.Part.Groups)
	e, message := h.evaluateAttempt(a)
	if interruption(ctx) != nil && !slices.ContainsFunc(e.failures(), p.isNewFailure) {
		if len(a.provisionalEntries)+len(p.waitEntries(a.round)) == 0 {
			_ = removeRunFolder(a.Dir) // a folder that stays does no harm
		}
		return
	}

	h.appendEntry(e)
	if e.Repeat != nil && e.Repeat.WasCrowdedOut && h.Workers == 0 {
		h.clusters.limit.lower()
	}

	h.printRun(a, e, before)
	if message != "" {
		h.Progressf("  %s", message)
	}
	if !e.mustKeepRunFolder() {
		_ = removeRunFolder(a.Dir) // as above
	}

	for _, other := range slices.Concat(h.running, h.checking) {
		isNeedless := other.round.Purpose == forComparison && !other.evaluated && !p.comparison.needsReplay(other.round)
		if isNeedless || p.stoppedByFailFast() && len(e.failures()) > 0 {
			other.stop()
		}
	}
	if e.Summary.Known || a.interrupted {
		h.stopAfterRepeatedAborts(nil)
	} else if !e.Extra && e.Repeat == nil {
		h.stopAfterRepeatedAborts(a.err)
	}
}

// mustKeepRunFolder reports whether the entry's run was not valid, or the result of the hunt refers to
// its folder.
func (e *logEntry) mustKeepRunFolder() bool {
	f := e.Summary
	return len(f.Failures)+len(f.Record.Leads)+len(f.Limits)+len(e.Suspects) > 0 || e.Problem != "" ||
		!f.EndedEarly && f.Verdict != harness.Valid
}
