package engine

import (
	"io"
	"log/slog"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/runner"
	"cartwheel/internal/secret"
	"cartwheel/nemesis/crashpoint"
)

// Env holds the parts of a run that a [Test] cannot store. All are optional.
type Env struct {
	ExternalNodes harness.Cluster // nodes that the run does not start
	Faults        []harness.Fault // if not nil, they replace the test's own
	Secrets       secret.Set      // are masked in all output
	Results       string          // folder for results; empty: nothing is written
	Keep          bool            // leave the cluster running

	// Runs that share ProbeCache try each unusual form of keys only once. All of them must have
	// the same store, version, client and settings.
	ProbeCache *sync.Map
	// Runs that share UsualErrors report no error that one of them has seen without faults.
	UsualErrors *crash.UsualErrors
	// Runs that share CrashPoints go through the store's crash points together.
	CrashPoints *crashpoint.Queue

	Planned  func(p harness.Plan, dir string) // is called before anything starts
	Progress func(runner.Progress)            // is called about twice a second; never concurrently
	Note     func(text string)                // reports what happens before the load, such as image builds
	Journal  io.Writer                        // receives the lines of the history as they are written
	Logger   *slog.Logger                     // default discards
	// If OnLeaderless is set, the run asks for the store's leader before the load, and calls the
	// function if there is none.
	OnLeaderless func()
}
