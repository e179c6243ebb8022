package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/repro"
	"cartwheel/internal/plaintext"
	"cartwheel/nemesis/schedule"
)

// RunCase runs a regression test once, given the contents of a file of "cartwheel regress". It
// uses the files of the working directory, and ignores Path, Cluster and Overlay.
func RunCase(ctx context.Context, file []byte, r Options) (harness.Result, error) {
	c, err := repro.Decode(file)
	if err != nil {
		return engine.NotStartedResult(err)
	}

	c.Test.Image = cmp.Or(r.Image, c.Test.Image)
	env := r.Env
	env.RepeatIn = func(dir string) string {
		return launch.ProgramPathFrom(r.Program, "") + " replay " + plaintext.ShellWord(dir)
	}
	for _, run := range append([]repro.Run{c.Run}, c.Earlier...) {
		run.Test.Where = c.Test.Where
		if err := validateSchedule(ctx, run, env); err != nil {
			return engine.NotStartedResult(err)
		}
	}
	return runCaseUntilFailure(ctx, c, env)
}

// validateSchedule validates a schedule that the user may have edited, or whose nodes may have
// changed.
func validateSchedule(ctx context.Context, r repro.Run, env launch.Env) error {
	env.Note, env.Logger, env.Faults = nil, nil, append([]harness.Fault{}, r.Faults...)
	run, err := launch.Prepare(ctx, launch.Job{Test: r.Test, Env: env})
	if err != nil {
		return err
	}
	if err := schedule.Validate(r.Faults, run.Nodes, run.Test.Time); err != nil {
		return engine.Invalidf("%w", err)
	}
	return nil
}

// runCaseUntilFailure runs a case until its failure shows.
func runCaseUntilFailure(ctx context.Context, c repro.Case, env launch.Env) (harness.Result, error) {
	shown := env.Progress
	return repro.RunUntilFailure(ctx, c.MatchesAnomaly, func(
		ctx context.Context, watch func(runner.Progress),
	) (harness.Result, error) {
		env.Progress = func(p runner.Progress) {
			if shown != nil {
				shown(p)
			}
			watch(p)
		}
		return runCaseSequence(ctx, c, env)
	})
}

// runCaseSequence makes the runs of a case. If an earlier run fails, that is the result.
func runCaseSequence(ctx context.Context, c repro.Case, env launch.Env) (res harness.Result, err error) {
	run := func(r repro.Run) (harness.Result, error) {
		t := r.Test
		t.Where, t.Image = c.Test.Where, c.Test.Image
		t.Schedule = "schedule.json" // not read; it tells a bug report that the seed is not enough
		if env.Faults = append([]harness.Fault{}, r.Faults...); len(r.Faults) == 0 {
			t.Nemesis = engine.NoNemesis
		}
		return launch.Run(ctx, launch.Job{Test: t, Env: env})
	}
	if len(c.Earlier) == 0 {
		return run(c.Run)
	}

	env.Series = new(launch.Series)
	defer func() { err = errors.Join(err, env.Series.Stop(ctx)) }()

	all := append(slices.Clip(c.Earlier), c.Run)
	for _, r := range all {
		env.Series.Nemeses = append(env.Series.Nemeses, r.Test.Nemesis)
	}

	for i, r := range all {
		repro.RemoveRunFolder(res)
		res, err = run(r)
		if err == nil && i < len(c.Earlier) && res.Verdict != harness.Valid && !res.Thin {
			err = fmt.Errorf("earlier run %d of %d is %s", i+1, len(c.Earlier), res.Verdict)
		}
		if err := errors.Join(err, repro.SaveEarlierRuns(res.Dir, all[:i])); err != nil {
			return res, err
		}
	}
	return res, nil
}
