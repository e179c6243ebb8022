package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/internal/engine"
	"cartwheel/internal/search/repro"
	"cartwheel/nemesis/schedule"
)

// ReplayCase runs a regression test once, given the contents of a file of "cartwheel regress". It
// uses the files of the working directory, and ignores Path, Cluster and Overlay.
func ReplayCase(ctx context.Context, file []byte, r Replaying) (harness.Result, error) {
	c, err := repro.Decode(file)
	if err != nil {
		return engine.NotStartedResult(err)
	}

	c.Test.Image = cmp.Or(r.Image, c.Test.Image)
	j := job{Made: r.Made, results: r.Results, program: r.Program}
	for _, run := range append([]repro.Run{c.Run}, c.Earlier...) {
		j.Test = run.Test
		j.Where = c.Test.Where
		if err := j.validateSchedule(ctx, run.Faults); err != nil {
			return engine.NotStartedResult(err)
		}
	}

	return j.runCaseUntilFailure(ctx, c, r.Hooks, func(dir string) string {
		return programPathFrom(r.Program, "") + " replay " + Quoted(dir)
	})
}

// validateSchedule validates a schedule that the user may have edited, or whose nodes may have
// changed.
func (j job) validateSchedule(ctx context.Context, faults []harness.Fault) error {
	j.faults = append([]harness.Fault{}, faults...)
	p, err := j.resolveAfterTrialStart(ctx, Hooks{})
	if err != nil {
		return err
	}
	if err := schedule.Validate(faults, p.Nodes, p.Test.Time); err != nil {
		return engine.Invalidf("%w", err)
	}
	return nil
}

// runCaseUntilFailure runs a case in place of the job's test, until its failure shows. repeat
// returns the command that repeats a run's folder.
func (j job) runCaseUntilFailure(
	ctx context.Context, c repro.Case, h Hooks, repeat func(dir string) string,
) (harness.Result, error) {
	shown := h.Progress
	return repro.RunUntilFailure(ctx, c.MatchesAnomaly, func(
		ctx context.Context, watch func(runner.Progress),
	) (harness.Result, error) {
		h.Progress = func(p runner.Progress) {
			if shown != nil {
				shown(p)
			}
			watch(p)
		}
		return j.runCaseSequence(ctx, c, h, repeat)
	})
}

// runCaseSequence makes the runs of a case. If an earlier run fails, that is the result.
func (j job) runCaseSequence(
	ctx context.Context, c repro.Case, h Hooks, repeat func(dir string) string,
) (res harness.Result, err error) {
	prepare := func(r repro.Run) (preparedJob, error) {
		j.Test, j.faults = r.Test, append([]harness.Fault{}, r.Faults...)
		j.Where, j.Image = c.Test.Where, c.Test.Image
		j.Schedule = "schedule.json" // not read; it tells a bug report that the seed is not enough
		if len(j.faults) == 0 {
			j.Nemesis = engine.NoNemesis
		}
		p, err := j.resolveAfterTrialStart(ctx, h)
		if err == nil && p.Options.Repeat != "" {
			p.Options.RepeatIn = repeat
		}
		return p, err
	}
	if len(c.Earlier) == 0 {
		p, err := prepare(c.Run)
		if err != nil {
			return engine.NotStartedResult(err)
		}
		return p.execute(ctx)
	}

	var rounds Rounds
	defer func() { err = errors.Join(err, rounds.Stop(ctx)) }()

	all := append(slices.Clip(c.Earlier), c.Run)
	for _, r := range all {
		rounds.Nemeses = append(rounds.Nemeses, r.Test.Nemesis)
	}

	for i, r := range all {
		repro.RemoveRunFolder(res)
		r.Test.Placement = rounds.unlessUsed(r.Test.Placement)
		p, err := prepare(r)
		if err != nil {
			return engine.NotStartedResult(err)
		}
		res, err = rounds.run(ctx, p)
		if err == nil && i < len(c.Earlier) && res.Verdict != harness.Valid && !res.Thin {
			err = fmt.Errorf("earlier run %d of %d is %s", i+1, len(c.Earlier), res.Verdict)
		}
		if err := errors.Join(err, repro.SaveEarlierRuns(res.Dir, all[:i])); err != nil {
			return res, err
		}
	}
	return res, nil
}
