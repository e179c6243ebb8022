package repro

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/search/shrink"
	"cartwheel/workloads/kv"
)

const (
	// A smaller case that can still fail may pass by chance. So each smaller case gets enough runs
	// that the probability of rejecting it wrongly is at most falseRejectChanceMax, but no more
	// than runsPerCandidateMax runs.
	runsPerCandidateMax, falseRejectChanceMax = 5, 0.25
	// reproduceMax limits the replays of the original case. The budget may end the replays sooner.
	reproduceMax = 30
	// gapUsual is the minimum length of a fault, or of a pause between faults, because real nodes
	// take time to react. gapRapid replaces it for a run that had shorter faults.
	gapUsual, gapRapid = time.Second, 50 * time.Millisecond
	// faultFreeLoadMin is the shortest load of a run without faults.
	faultFreeLoadMin = 250 * time.Millisecond
)

// A Minimizer looks for a small case that shows a failure.
type Minimizer struct {
	Run        Runner
	Budget     time.Duration // 0: the case is only reproduced
	NeedsFault bool          // no case without faults is tried
	// Coarse removes only workloads, kinds of fault and the end of the load, and keeps the kinds in
	// the failure's name. Removing more would make the failure rarer.
	Coarse   bool
	Note     func(format string, args ...any)
	Progress func(shrink.Progress) // optional
}

// A MinimizedCase is the smallest case that has shown the failure, or the original if none has.
type MinimizedCase struct {
	Reproduction
	Replays          string // how often the failure recurred before the case was made smaller
	RunsPerCandidate int    // how many runs a smaller case got to show the failure
	Minimal          bool   // the search has finished, and was not cut short
	// The failure is taken to need a fault, usually because more runs without faults have passed
	// than its failure rate makes likely.
	NeedsFault bool
}

// A minimization is the state of one search.
type minimization struct {
	Minimizer
	best            MinimizedCase
	faultFreePasses int // runs without faults that have passed
}

// Minimize reproduces a case, and then makes it smaller until the budget or ctx ends. origin is the
// run that had the failure. An error means that the failure has not recurred.
func (m Minimizer) Minimize(ctx context.Context, c Case, origin harness.Result) (MinimizedCase, error) {
	if m.Budget > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, m.Budget)
		defer cancel()
	}

	s := minimization{Minimizer: m}
	s.best.NeedsFault = m.NeedsFault || m.Coarse && len(c.faultKinds()) > 0
	if err := s.reproduce(ctx, c, origin); err != nil || m.Budget <= 0 {
		return s.best, err
	}

	err := s.simplify(ctx)
	if err == nil && !m.Coarse {
		err = s.shrinkFaultsAndLoad(ctx, origin.Plan)
	}
	if err != nil && ctx.Err() == nil {
		m.Note("%v: the search ends here", err)
	}
	return s.best, nil
}

// reproduce makes the failure occur again. If there is a budget, reproduce first tries two small
// guesses: the failing workload without faults, and that workload with only the kinds of fault in
// the failure's name. If neither guess fails, reproduce replays the whole case.
func (s *minimization) reproduce(ctx context.Context, c Case, origin harness.Result) error {
	s.best.Case = c.withRun(c.Run)
	s.best.RunsPerCandidate = 1
	tries := runsPerCandidateMax
	if s.Budget > 0 {
		tries = reproduceMax
		guesses := slices.CompactFunc([]Run{c.WithOnlyKinds(nil), c.WithOnlyKinds(c.faultKinds())}, Run.Equal)
		for _, guess := range guesses {
			shows, err := s.trySmallerRun(ctx, guess.withWorkloads(c.failingWorkloads(origin)))
			if err != nil && ctx.Err() == nil {
				return fmt.Errorf("repeat the run: %w", err)
			}
			if shows {
				s.best.Replays = s.best.String()
				return nil
			}
		}
	}

	var err error
	s.best.Reproduction, err = s.Run.Reproduce(ctx, c, 1, tries)
	if s.best.Tries > 0 {
		s.best.Replays = s.best.String()
	}
	if s.best.Case.Shown > 0 {
		return nil
	}

	// The failure has not recurred, so a passed run without faults proves little. Assume anyway
	// that a fault is needed, so that a resumed search does not spend its time on the same guess.
	s.best.NeedsFault = s.best.NeedsFault || s.faultFreePasses > 0
	if err != nil && (s.best.Tries == 0 || !errors.Is(err, context.DeadlineExceeded)) {
		return fmt.Errorf("repeat the run: %w", err)
	}
	return fmt.Errorf("%w: %d runs with the same faults and operations do not show it; timing on "+
		"real nodes is not reproducible", shrink.ErrNotShown, s.best.Tries)
}

// simplify removes whole parts of the case, those that save the most time first.
func (s *minimization) simplify(ctx context.Context) (err error) {
	c := &s.best.Case

	// Estimate the failure rate from the replays of all variants, including the variants that never
	// showed the failure.
	rate := Case{Shown: 1, Tries: max(c.Tries, s.best.Tries)}
	s.best.RunsPerCandidate = rate.runsForMissChance(falseRejectChanceMax, runsPerCandidateMax)
	shows := func(r Run) (ok bool) {
		if err == nil {
			ok, err = s.trySmallerRun(ctx, r)
		}
		return ok
	}

	shows(c.withLoadShortenedFor(s.best.Result))
	shows(c.withWorkloads(c.failingWorkloads(s.best.Result)))
	if slices.Contains(c.workloads(), kv.Unique) {
		// Also try the simplest workload alone, because a crash does not tell which workload caused
		// it.
		shows(c.withWorkloads([]string{kv.Unique}))
	}

	shows(c.WithOnlyKinds(nil))
	shows(c.WithOnlyKinds(c.faultKinds()))
	for fewer := true; fewer && !s.Coarse; {
		all := c.workloads()
		fewer = shows(c.withWorkloads(all[:len(all)/2])) || shows(c.withWorkloads(all[len(all)/2:]))
	}

	// Shorten the load again: the remaining workloads now get all operations, so they fail sooner.
	shows(c.withLoadShortenedFor(s.best.Result))
	plain := c.Run
	plain.Test.UnusualKeys = false
	if !s.Coarse {
		shows(plain)
	}
	return err
}

// shrinkFaultsAndLoad removes single faults and their nodes, and shortens the load.
func (s *minimization) shrinkFaultsAndLoad(ctx context.Context, p harness.Plan) error {
	o := shrink.Options{NodesMin: len(p.Nodes), GapMin: gapUsual, Progress: s.Progress, IsReproduced: true}
	if t := s.best.Case.Test.FaultTime; len(s.best.Case.Faults) == 0 {
		o.GapMin = faultFreeLoadMin
	} else if t > 0 && t < gapUsual {
		o.GapMin = gapRapid
	}

	o.ShowsAnomaly = func(ctx context.Context, c shrink.Case) (bool, error) {
		smaller := s.best.Case.Run
		smaller.Test.Time, smaller.Faults = c.Time, c.Schedule
		return s.trySmallerRun(ctx, smaller)
	}

	out, err := shrink.Shrink(ctx, s.best.Case.ToShrinkCase(p), o)
	s.best.Minimal = out.Minimal
	return err
}

// trySmallerRun runs a smaller case up to RunsPerCandidate times, and reports whether a run showed
// the failure. If so, the smaller case becomes the best case.
func (s *minimization) trySmallerRun(ctx context.Context, r Run) (bool, error) {
	c, faultFree := s.best.Case, len(r.Faults) == 0 && len(s.best.Case.Faults) > 0
	lacksWorkload := c.workload() != "" && !slices.Contains(r.workloads(), c.workload())
	if r.Equal(c.Run) || lacksWorkload || faultFree && s.best.NeedsFault {
		return false, nil
	}

	c.Run = r
	c.Shown, c.Tries = 0, 0
	for c.Tries < s.best.RunsPerCandidate && !(faultFree && s.best.NeedsFault) {
		res, shows, err := s.Run.RunUntilConclusive(ctx, c)
		c.Tries++
		if shows {
			if r.Test.Workload != s.best.Case.Test.Workload {
				s.Note("it fails with only %s", r.Test.Workload)
			}
			RemoveRunFolder(s.best.Result)
			c.Shown = 1
			s.best.Case, s.best.Result = c, res
			return true, nil
		}

		RemoveRunFolder(res)
		if errors.Is(err, ErrInconclusive) { // the case is too small to test anything
			return false, nil
		} else if err != nil {
			return false, err
		}
		if faultFree {
			s.faultFreePasses++
			s.best.NeedsFault = s.best.Result.Verdict != "" && s.faultFreePasses >= s.best.RunsPerCandidate
		}
	}
	return false, nil
}

// failingWorkloads returns the workload in which a run has shown the case's failure, or none.
func (c Case) failingWorkloads(res harness.Result) []string {
	for _, in := range c.matchingInstances(res) {
		if slices.Contains(c.workloads(), in.Workload) {
			return []string{in.Workload}
		}
	}
	return nil
}
