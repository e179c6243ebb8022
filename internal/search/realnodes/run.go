package realnodes

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/harness/suite"
	"cartwheel/internal/engine"
	"cartwheel/internal/engine/option"
	"cartwheel/internal/search/failure"
	"cartwheel/nemesis/schedule"
)

// An attempt is the run of a round.
type attempt struct {
	round round
	seen  *observer
	stop  func() // cuts the run off

	earlierSeeds []uint64      // that its cluster had run
	earlierKinds []string      // of the faults that its cluster had
	clusterName  string        // see [cluster.name]
	crowded      bool          // another cluster of the hunt was running beside it
	announced    []int         // the indices of its provisional entries
	failedAfter  time.Duration // the hunt's time at its first violation, if it announced one

	harness.Result
	measurements  []failure.Measurement // only in a hunt with a baseline
	err           error
	took          time.Duration
	interrupted   bool // the hunt has ended the run
	cut           bool // interrupted before it had a verdict
	lacksFunction bool // see [Hunt.noteSupport]
	judged        bool
	endedAtHang   atomic.Bool // see round.EndsAtHang
}

// aborted reports whether the harness or the cluster has failed.
func (a *attempt) aborted() bool { return a.err != nil && !a.interrupted && !refused(a.err) }

// begin starts the goroutine of a round.
func (h *Hunt) begin(ctx context.Context, r round) {
	p := h.planner
	if !p.mayCutOff(r) && r.usesSeed() && r.Answers == 0 && p.part.Tally.Seeds == 0 {
		h.warnOfOverrun(r)
	}
	if r.UsesOvertime && p.timeLeft() < r.Time {
		h.sayOnce(fmt.Sprintf("the budget has ended, but a failure may be a regression: "+
			"replays go on for at most %v (--overtime)", p.overtime))
	}
	if p.mayCutOff(r) || r.Limit == "" {
		r.FaultsUntil = p.faultsUntil(r)
	}
	a := &attempt{round: r, seen: newObserver(r)}
	c, surplus := h.clusters.take(r, a.seen)
	a.earlierSeeds, a.earlierKinds = slices.Clone(c.seeds), c.kinds
	for _, other := range h.running {
		a.crowded, other.crowded = true, true
	}
	h.running = append(h.running, a)
	budget, cancel := context.WithTimeoutCause(ctx, p.timeLimit(r), errBudget)
	running, stop := untilServing(ctx, budget, a.seen)
	a.stop = stop
	h.workers.Go(func() {
		defer cancel()
		defer stop()
		h.run(running, a, c, surplus)
		h.inLoop(func() { h.conclude(ctx, a) }) // first, because stopping nodes takes a while
		var err error
		keep := c.isReusableAfter(r, a.Result)
		if !keep {
			err = c.Stop(running)
		}
		h.inLoop(func() {
			h.noteCleanUp(errors.Join(a.err, err))
			h.clusters.release(c, a.Result, keep)
			h.running = filter(h.running, func(other *attempt) bool { return other != a })
		})
	})
}

// run runs an attempt on a cluster, once the surplus clusters have stopped.
func (h *Hunt) run(ctx context.Context, a *attempt, c *cluster, surplus []*cluster) {
	began, r := time.Now(), a.round
	var k suite.Knobs
	var err error
	h.inLoop(func() { k, err = h.knobs(r) })
	if err = errors.Join(err, stopAll(ctx, surplus)); err != nil {
		a.Result, a.err = engine.Failed(err)
		return
	}
	limits := suite.Round{
		FaultsUntil: r.FaultsUntil, OpsUntil: r.OpsUntil, NoLoad: r.Purpose == forStuckChange,
		AlwaysReport: failure.IsDegradation(r.About) && !r.OnBaseline,
	}
	if r.Purpose == forComparison && len(r.Faults) == 0 { // it may be about the probe, so repeat that
		ctx = engine.WithMemo(ctx, new(sync.Map))
	}
	a.Result, err = c.Run(ctx, k, limits, suite.Hooks{
		Journal:  a.seen,
		Planned:  func(p harness.Plan, dir string) { a.Plan, a.Dir = p, dir },
		Progress: func(p runner.Progress) { h.watch(a, p) },
	})
	a.err = errors.Join(err, c.note(r, a.Result, h.offer.Own))
	a.took, a.interrupted = time.Since(began), ctx.Err() != nil
	a.cut = a.interrupted && a.Verdict == harness.Unknown && !a.Thin && !a.seen.stuck.Load() &&
		!errors.Is(a.err, runner.ErrNotCleanedUp)

	if h.baseline != nil {
		a.clusterName = c.name
		a.measurements, err = a.measureDegradations()
		a.err = errors.Join(a.err, err)
	}
}

// knobs returns the flags of a round's run. If the round has a schedule, it writes that to a file.
func (h *Hunt) knobs(r round) (suite.Knobs, error) {
	t := withChoices(h.user, r.Test)
	t.Settings = slices.Concat(r.Settings, h.user.Settings)
	t.Workload = cmp.Or(h.commands[t.Workload], t.Workload)
	if len(r.Faults) > 0 {
		t.Schedule = filepath.Join(h.Folder, fmt.Sprintf("faults-%s.json", r.testID()))
		data, err := schedule.Encode(r.Faults)
		// Another replay of the same test may be reading the file.
		if written, _ := os.ReadFile(t.Schedule); err == nil && !bytes.Equal(written, data) {
			err = os.WriteFile(t.Schedule, data, 0o644)
		}
		if err != nil {
			return suite.Knobs{}, err
		}
	}
	k := suite.Knobs{
		Store: h.Knobs.Store, There: h.Knobs.There, Dir: h.Knobs.Dir, Program: h.Knobs.Program,
		Results: filepath.Join(h.Folder, runsFolder),
	}
	option.SetKnobs(&k, t)
	if r.OnBaseline {
		return h.baseline.Apply(k), nil
	}
	return k, nil
}

// watch takes the progress of a run, and ends the run if waiting would only use up the budget.
func (h *Hunt) watch(a *attempt, p runner.Progress) {
	if p.Waits >= worthOverlapping {
		a.seen.waiting.Store(true)
	}
	if a.seen.stuck.Load() || a.round.Purpose == forStuckChange && a.seen.changedBack.Load() {
		a.stop()
	}
	if a.round.EndsAtHang && a.seen.seemsToHang() {
		a.endedAtHang.Store(true)
		a.stop()
	}
	if p.Violation == nil {
		return
	}
	h.inLoop(func() { h.announce(a, p) })
	// The bug often keeps a membership change from ending, too. But with a list of known failures,
	// the rest of the run could show that the violation is one of them.
	if len(h.known.Failures) == 0 {
		time.AfterFunc(p.Remaining+cmp.Or(h.offer.Pace.Settle, usualSettle)+stuckAfter, a.stop)
	}
}

// conclude judges, records and prints a run. A new failure always counts, even if the hunt was
// interrupted or has met an error since.
func (h *Hunt) conclude(ctx context.Context, a *attempt) {
	a.judged = true
	if a.Dir == "" && a.aborted() && !a.round.OnBaseline { // as when the engine is gone
		h.abort(a.err)
	}
	p, before := h.planner, slices.Clone(h.log.Part.Groups)
	e, message := h.judge(a)
	if ctx.Err() != nil && !slices.ContainsFunc(e.failures(), p.isNew) {
		if len(a.announced) == 0 {
			_ = discard(a.Dir) // a folder that stays does no harm
		}
		return
	}
	h.record(e)
	h.printRun(a, e, before)
	if message != "" {
		h.Say("  %s", message)
	}
	if !e.needsFolder() {
		_ = discard(a.Dir) // as above
	}
	if p.failedFast() && len(e.failures()) > 0 {
		for _, other := range h.running {
			other.stop()
		}
	}
	if e.Finding.Known || a.interrupted {
		h.noteAbort(nil)
	} else if !e.Extra && e.Repeat == nil {
		h.noteAbort(a.err)
	}
}

// needsFolder reports whether the result of the hunt refers to the folder of the entry's run.
func (e *entry) needsFolder() bool {
	f := e.Finding
	return len(f.Failures)+len(f.Record.Leads)+len(e.Suspects) > 0 || e.Problem != "" ||
		!f.Cut && f.Verdict != harness.Valid && (e.Round.Purpose != forControl || !e.Extra)
}
