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
	"cartwheel/harness/runner"
	"cartwheel/harness/shrink"
	"cartwheel/harness/shrink/trial"
	"cartwheel/internal/engine"
)

const (
	// runsMax is the maximum number of attempts to reproduce an anomaly on real nodes, whose
	// timing is not deterministic.
	runsMax = 5
	// gapLive is the minimum length of a fault, or of a pause between faults, because real nodes
	// take time to react.
	gapLive = time.Second
	// gapRapid replaces it for a run that had shorter faults.
	gapRapid = 50 * time.Millisecond
)

// A live trial runs shrinking cases on real nodes. It repeats a stored run with the faults and the
// duration of each case, and an unchanged workload. It keeps only the folder of the last run that
// showed the anomaly.
type live struct {
	s             Shrinking
	job           job
	checker, kind string
	gap           time.Duration  // gapLive or gapRapid
	attemptsMax   int            // maximum runs per case
	runs          int            // so far
	shown         harness.Result // the last run that showed the anomaly
}

// live shrinks a run on real nodes by removing faults and shortening the load.
func (s Shrinking) live(ctx context.Context, stored harness.Result, out Shrunk) (Shrunk, error) {
	p := stored.Plan
	k, err := load(stored.Dir, p, s.Made)
	if err != nil {
		return out, err
	}
	k.program = s.Program
	k.Name, k.results = strings.TrimSuffix(p.Suite, shrunkSuffix)+shrunkSuffix, s.Results
	c := shrink.Case{ // a single placeholder client, so that no client is removed
		Seed: p.Seed, Nodes: p.Nodes, Threads: p.Nodes[:1], Time: p.Time, Schedule: p.Schedule,
	}
	out.From = c.Size()
	if len(c.Schedule) == 0 && s.Budget > 0 {
		return out, engine.Invalidf("the run had no faults: there is nothing to remove")
	}
	s.note("%s reports %s: %s; this run cannot be simulated, so each try uses real nodes",
		out.Checker, out.Kind, out.From)
	l := &live{s: s, job: k, checker: out.Checker, kind: out.Kind, attemptsMax: runsMax}
	if l.gap = gapLive; k.FaultTime > 0 && k.FaultTime < gapLive {
		l.gap = gapRapid
	}
	defer l.link()()
	out.Outcome, err = l.search(ctx, c)
	out.Outcome.Tries, out.Result, out.Chances = l.runs, l.shown, l.attemptsMax
	return out, err
}

// search repeats the run as it is, then looks for a smaller one.
func (l *live) search(ctx context.Context, c shrink.Case) (shrink.Outcome, error) {
	if l.s.Budget > 0 {
		c = c.Rounded(l.gap)
	}
	out := shrink.Outcome{Case: c}
	switch shows, err := l.judge(ctx, c); {
	case err != nil:
		return out, fmt.Errorf("repeat the run: %w", err)
	case !shows:
		return out, fmt.Errorf("%w: %d runs with the same faults and operations do not show it; "+
			"timing on real nodes is not reproducible", shrink.ErrNotShown, l.runs)
	case l.s.Budget <= 0:
		return out, nil
	}
	l.attemptsMax = min(l.runs+1, runsMax)
	limited, cancel := context.WithTimeout(ctx, l.s.Budget)
	defer cancel()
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
	return out, nil
}

// judge runs a case until it shows the anomaly, at most attemptsMax times. It is a [shrink.Judge].
func (l *live) judge(ctx context.Context, c shrink.Case) (bool, error) {
	var last error
	whole := 0
	for range l.attemptsMax {
		res, err := l.play(ctx, c)
		shows := trial.Shows(res, l.checker, l.kind) && ctx.Err() == nil
		gone := res.Dir
		if shows {
			gone, l.shown = l.shown.Dir, res
		}
		if gone != "" {
			err = errors.Join(err, os.RemoveAll(gone))
		}
		switch {
		case ctx.Err() != nil:
			return false, ctx.Err()
		case shows:
			return true, nil
		case errors.Is(err, ErrKnobs), errors.Is(err, runner.ErrRefused):
			return false, err
		case err != nil:
			last = err
		default:
			whole++
		}
	}
	if whole == 0 {
		return false, last
	}
	return false, nil
}

// play repeats the stored run with the faults and the time of a case.
func (l *live) play(ctx context.Context, c shrink.Case) (harness.Result, error) {
	l.runs++
	l.s.note("run %d: %s", l.runs, c.Size())
	k, h := l.job, Hooks{}
	if k.Time = c.Time; l.runs == 1 { // print setup notes only for the first run
		h.Note = l.s.Note
	}
	if k.faults = append([]harness.Fault{}, c.Schedule...); len(k.faults) == 0 {
		k.Nemesis = engine.NoNemesis
	}
	p, err := k.prepare(ctx, h)
	if err != nil {
		return engine.Failed(err)
	}
	if p.Options.Repeat != "" {
		p.Options.RepeatIn = l.s.repeat
	}
	return p.execute(ctx)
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
