package suite

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/runner"
	"cartwheel/harness/shrink"
	"cartwheel/internal/engine"
	"cartwheel/internal/search/repro"
)

const (
	// runsMax is the maximum number of attempts for a smaller case on real nodes, whose timing is
	// not deterministic.
	runsMax = 5
	// reproduceMax is that for the original case, if the budget lasts.
	reproduceMax = 30
	// fewRuns is a budget too small to give each case a further attempt.
	fewRuns = 15
	// gapLive is the minimum length of a fault, or of a pause between faults, because real nodes
	// take time to react.
	gapLive = time.Second
	// gapRapid replaces it for a run that had shorter faults.
	gapRapid = 50 * time.Millisecond
)

// A live trial runs shrinking cases on real nodes. It repeats a stored run with the faults and the
// duration of each case, and the workloads that matter. It keeps only the folder of the last run
// that showed the anomaly.
type live struct {
	s           Shrinking
	job         job
	found       repro.Case     // the case that has reproduced the failure
	gap         time.Duration  // gapLive or gapRapid
	attemptsMax int            // maximum runs per case
	runs        int            // so far
	shown       harness.Result // the last run that showed the anomaly
}

// live shrinks a run on real nodes by removing faults and shortening the load.
func (s Shrinking) live(ctx context.Context, stored harness.Result, symptom string, out Shrunk,
) (Shrunk, error) {
	p := stored.Plan
	k, err := load(stored.Dir, p, s.Made)
	if err != nil {
		return out, err
	}
	k.noteFiles(p, s.Note)
	k.program = s.Program
	k.Name, k.results = strings.TrimSuffix(p.Suite, shrunkSuffix)+shrunkSuffix, s.Results
	c := shrink.Case{ // a single placeholder client, so that no client is removed
		Seed: p.Seed, Nodes: p.Nodes, Threads: p.Nodes[:1], Time: p.Time, Schedule: p.Schedule,
	}
	out.From = c.Size()
	if len(c.Schedule) == 0 && s.Budget > 0 && len(k.workloads()) == 1 {
		return out, engine.Invalidf("the run had no faults: there is nothing to remove")
	}
	s.note("%s reports %s: %s; this run cannot be simulated, so each try uses real nodes",
		out.Checker, out.Kind, out.From)
	l := &live{s: s, job: k, attemptsMax: runsMax}
	if l.found, err = repro.CaseOf(stored, k.Test, symptom, s.Anomaly); err != nil {
		return out, err
	}
	if l.gap = gapLive; k.FaultTime > 0 && k.FaultTime < gapLive {
		l.gap = gapRapid
	}
	defer l.link()()
	out.Outcome, out.Replays, err = l.search(ctx, c)
	out.Outcome.Tries, out.Result, out.Chances = l.runs, l.shown, l.attemptsMax
	if left := l.found.Test.Workload; left != k.Workload {
		out.Workload = left
	}
	return out, err
}

// search reproduces the failure, then looks for a smaller run. It also says how often replays
// failed.
func (l *live) search(ctx context.Context, c shrink.Case) (shrink.Outcome, string, error) {
	tries, began := runsMax, time.Now()
	if l.s.Budget > 0 {
		tries = reproduceMax
	}
	inBudget := func(ctx context.Context, c repro.Case) (harness.Result, error) {
		if l.s.Budget > 0 && l.runs >= runsMax && time.Since(began) > l.s.Budget {
			return engine.Failed(context.DeadlineExceeded)
		}
		return l.play(ctx, c)
	}
	r, err := repro.Runner(inBudget).Reproduce(ctx, l.found, 1, tries)
	l.found, l.shown = r.Case, r.Result
	c.Time, c.Schedule = r.Case.Test.Time, r.Case.Faults
	switch out := (shrink.Outcome{Case: c}); {
	case err != nil && (r.Tries == 0 || !errors.Is(err, context.DeadlineExceeded)):
		return out, "", fmt.Errorf("repeat the run: %w", err)
	case r.Case.Shown == 0:
		return out, r.String(), fmt.Errorf("%w: %d runs with the same faults and operations do "+
			"not show it; timing on real nodes is not reproducible", shrink.ErrNotShown, r.Tries)
	case l.s.Budget <= 0:
		return out, r.String(), nil
	}
	l.attemptsMax = min(r.Case.Tries+1, runsMax)
	if time.Since(began)/time.Duration(l.runs)*fewRuns > l.s.Budget {
		l.attemptsMax = min(r.Case.Tries, runsMax)
	}
	limited, cancel := context.WithTimeout(ctx, l.s.Budget)
	defer cancel()
	err = l.simplifyLoad(limited, c)
	if err == nil {
		c, err = l.simplifyFaults(limited, c)
	}
	if err != nil {
		l.s.note("%v: the search ends here", err)
		return shrink.Outcome{Case: c}, r.String(), nil
	}
	first := true // the first case was reproduced above
	judge := func(ctx context.Context, c shrink.Case) (bool, error) {
		if first {
			first = false
			return true, nil
		}
		return l.judge(ctx, c)
	}
	out, err := shrink.Shrink(limited, c, shrink.Options{
		Judge: judge, NodesMin: len(c.Nodes), GapMin: l.gap, Progress: l.s.Progress,
	})
	if err != nil {
		l.s.note("%v: the search ends here", err)
	}
	return out, r.String(), nil
}

// judge runs a case until it shows the anomaly, at most attemptsMax times. It is a [shrink.Judge].
func (l *live) judge(ctx context.Context, c shrink.Case) (bool, error) {
	if l.s.NeedsFault && len(c.Schedule) == 0 {
		return false, nil
	}
	smaller := l.found
	smaller.Test.Time, smaller.Faults = c.Time, c.Schedule
	for range l.attemptsMax {
		res, shows, err := repro.Runner(l.play).Try(ctx, smaller)
		if shows {
			res, l.shown = l.shown, res
		}
		repro.Discard(res)
		if errors.Is(err, repro.ErrInconclusive) { // the case is too small to test anything
			break
		}
		if shows || err != nil {
			return shows, err
		}
	}
	return false, nil
}

// play is a [repro.Runner].
func (l *live) play(ctx context.Context, c repro.Case) (harness.Result, error) {
	l.runs++
	l.s.note("run %d: %s in %v", l.runs, story.Count(len(c.Faults), "fault", "faults"),
		c.Test.Time.Round(time.Millisecond))
	var h Hooks
	if l.runs == 1 { // print setup notes only for the first run
		h.Note = l.s.Note
	}
	return l.job.runCase(ctx, c, h, l.s.repeat)
}

// link returns a function that points "latest" at the kept run, or else restores its current
// target.
func (l *live) link() func() {
	before, err := os.Readlink(filepath.Join(l.s.Results, "latest"))
	return func() {
		switch {
		case l.shown.Dir != "":
			runner.PointLatest(l.shown.Dir)
		case err == nil:
			runner.PointLatest(filepath.Join(l.s.Results, before))
		}
	}
}
