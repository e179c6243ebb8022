package launch_test

import (
	"context"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/suite"
)

// jobOf returns the job of valid flags. In a test, a Config is shorter than the job itself.
func jobOf(k suite.Config) launch.Job {
	j, err := suite.JobOf(k)
	if err != nil {
		panic(err)
	}
	return j
}

func run(ctx context.Context, k suite.Config, h launch.Hooks) (harness.Result, error) {
	j := jobOf(k)
	j.Hooks = h
	return launch.Run(ctx, j)
}

// runOn runs a test on the store and the nodes of env.
func runOn(ctx context.Context, env launch.Env, k suite.Config) (harness.Result, error) {
	j := jobOf(k)
	j.Store, j.ExternalNodes = env.Store, env.ExternalNodes
	return launch.Run(ctx, j)
}

func check(k suite.Config) error { return launch.Check(context.Background(), jobOf(k)) }

func prepareRun(t *testing.T, k suite.Config, h launch.Hooks) (*engine.Run, error) {
	j := jobOf(k)
	j.Hooks = h
	return launch.Prepare(t.Context(), j)
}

func commandLine(t engine.Test) string { return launch.Job{Test: t}.CommandLine() }

// configOf returns the settings that give a test again.
func configOf(t engine.Test) suite.Config {
	k := suite.ConfigOf(t)
	k.Dir, k.Control = t.Dir, t.Control
	return k
}
