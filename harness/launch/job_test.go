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

// jobWith returns the job of a test, with what a configuration cannot set taken from env.
func jobWith(k suite.Config, env launch.Env) launch.Job {
	j := jobOf(k)
	env.Results, env.Keep, env.ReferenceFlags = j.Results, j.Keep, j.ReferenceFlags
	j.Env = env
	return j
}

func run(ctx context.Context, k suite.Config, env launch.Env) (harness.Result, error) {
	return launch.Run(ctx, jobWith(k, env))
}

func check(k suite.Config) error { return launch.Check(context.Background(), jobOf(k)) }

func prepareRun(t *testing.T, k suite.Config, env launch.Env) (*engine.Run, error) {
	return launch.Prepare(t.Context(), jobWith(k, env))
}

func commandLine(t engine.Test) string { return launch.Job{Test: t}.CommandLine() }

// configOf returns the settings that give a test again.
func configOf(t engine.Test) suite.Config {
	k := suite.ConfigOf(t)
	k.Dir, k.Control = t.Dir, t.Control
	return k
}
