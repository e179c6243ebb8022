package replay

import (
	"cmp"
	"context"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/launch"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/repro"
	"cartwheel/harness/search/shrink"
)

// shrinkOnRealNodes shrinks a run that no simulation can repeat. It keeps only the folder of the
// last run that showed the anomaly.
func (s ShrinkOptions) shrinkOnRealNodes(
	ctx context.Context, stored harness.Result, symptom string, out ShrinkResult,
) (ShrinkResult, error) {
	p := stored.Plan
	env := s.Env
	env.RepeatIn = s.repeatCommand
	t, err := launch.LoadStoredTest(stored.Dir, p, env)
	if err != nil {
		return out, err
	}

	t.Name = strings.TrimSuffix(p.Suite, ShrunkSuffix) + ShrunkSuffix
	c, err := repro.CaseOf(stored, t, symptom, s.Anomaly)
	if err != nil {
		return out, err
	}

	out.From = c.ToShrinkCase(p).Size()
	s.notef("the run shows %s: %s; it cannot be simulated, so each try uses real nodes", out.Kind, out.From)
	runs := 0
	m := repro.Minimizer{Budget: s.Budget, NeedsFault: s.NeedsFault, Note: s.notef, Progress: s.OnTry}
	m.Run = func(ctx context.Context, c repro.Case) (harness.Result, error) {
		defer func() { env.Note = nil }() // only the first run prints how it is set up
		runs++
		s.notef("run %d: %s in %v",
			runs, story.Count(len(c.Faults), "fault", "faults"), c.Test.Time.Round(time.Millisecond))
		return runCaseUntilFailure(ctx, c, env)
	}

	before := runner.Latest(s.Results)
	best, err := m.Minimize(ctx, c, stored)
	runner.PointLatest(cmp.Or(best.Result.Dir, before))

	out.Outcome = shrink.Outcome{Case: best.Case.ToShrinkCase(p), Tries: runs, Minimal: best.Minimal}
	out.Result, out.Replays = best.Result, best.Replays
	out.RunsPerCandidate, out.NeedsFault = best.RunsPerCandidate, best.NeedsFault
	if left := best.Case.Test.Workload; left != t.Workload {
		out.Workload = left
	}
	return out, err
}
