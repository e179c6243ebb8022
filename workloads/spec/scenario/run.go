package scenario

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/harness/scenario"
	"cartwheel/harness/suite"
	"cartwheel/internal/gotest"
	"cartwheel/internal/interrupt"
	"cartwheel/internal/plaintext"
	"cartwheel/workloads/spec"
)

// A Cluster is the store under test. Its faults are verified, and last until the function that they
// return is called, or until the script ends.
type Cluster = scenario.Cluster

// A Client uses one key through one node. Each write carries the context of the client's last
// successful request, and so supersedes what the client has seen.
type Client = scenario.Client

// Links lead from each node to some others.
type Links = scenario.Links

// Run starts a cluster, runs the script on it, and fails the spec unless the run is valid. k names
// the run, and may name a target file. lookup is os.LookupEnv; see package spec for the variables.
// Within the script, Eventually waits for a minute by default.
func Run(ctx ginkgo.SpecContext, lookup func(string) (string, bool), k suite.Config, script func(*Cluster)) {
	ginkgo.GinkgoHelper()
	running, finish := withSpecInterrupts(ctx)
	defer finish()

	var s *scenario.Session
	s = scenario.NewSession(running, k.Time, scenario.Framework{
		Report: func(message string, skip int) {
			defer func() { _ = recover() }() // Ginkgo has recorded the failure, and the run must go on
			ginkgo.Fail(message, skip+1)
		},
		FailNow: func(message string, skip int) { ginkgo.Fail(message, skip+1) },
		OnPanic: func(p any, stack string) { endIfGinkgoPanicked(s, p, stack) },
		Failure: func() *scenario.FrameworkFailure { return pendingFailure(ctx) },
	})
	defer s.Close()

	restore, ok := replaceDefaultGomega(s)
	if !ok {
		ginkgo.Fail(anotherScenarioRuns)
	}
	defer restore()

	earlier := len(stepsSoFar())
	spec.ExpectValid(spec.RunScript(specContext{running, ctx}, lookup, k, func(d *runner.Driver) ([]string, error) {
		failure := s.Run(d, script)

		var names []string
		steps := stepsSoFar() // those of another spec, if this one has left its run behind
		for _, step := range steps[min(earlier, len(steps)):] {
			names = append(names, step.Message)
			d.MarkStep(step.TimelineLocation.Time)
		}
		return names, failure
	}))
}

const anotherScenarioRuns = "another scenario is running in this process: " +
	"remove t.Parallel, and do not start a scenario within a script"

const skipInScript = "it has called Skip, which belongs before Run"

// A specContext is a child of a spec's context.
type specContext struct {
	context.Context
	spec ginkgo.SpecContext
}

func (c specContext) SpecReport() types.SpecReport    { return c.spec.SpecReport() }
func (c specContext) WrappedContext() context.Context { return c.Context }

func (c specContext) AttachProgressReporter(reporter func() string) func() {
	return c.spec.AttachProgressReporter(reporter)
}

// stepsSoFar returns the spec's calls of By.
func stepsSoFar() types.SpecEvents {
	return ginkgo.CurrentSpecReport().SpecEvents.WithType(types.SpecEventByStart)
}

// endIfGinkgoPanicked ends a script that has called Fail or Skip.
func endIfGinkgoPanicked(s *scenario.Session, p any, stack string) {
	ended, byGinkgo := p.(types.GinkgoError)
	switch {
	case !byGinkgo:
	case strings.Contains(stack, "ginkgo/v2.Skip("):
		s.Refusef(skipInScript)
	default:
		s.FailAt(ended.CodeLocation.FileName, ended.CodeLocation.LineNumber, "the script has called Fail", 0)
	}
}

// Test is [Run] for a test without a Ginkgo suite. The script may use Gomega, but neither By nor the
// methods of t that end the test.
func Test(t *testing.T, k suite.Config, script func(*Cluster)) {
	t.Helper()
	j, variables, err := spec.ConfigureScript(os.LookupEnv, time.Now().UnixNano(), k)
	if err != nil {
		t.Fatal(err)
	}

	deadline, _ := t.Deadline()
	running, finish := withInterrupts(t.Context(), deadline)
	defer func() {
		if finish() {
			gotest.SkipRemainingTests()
			t.Error(interrupt.ErrSignal)
		}
	}()

	report := func(message string, skip int) {
		t.Fail()
		fmt.Fprintf(t.Output(), "%s: %s\n", types.NewCodeLocation(skip+1), message)
	}
	s := scenario.NewSession(running, k.Time, scenario.Framework{
		Report:  report,
		FailNow: func(message string, skip int) { report(message, skip+1); t.FailNow() },
		Failure: func() *scenario.FrameworkFailure {
			if !t.Failed() {
				return nil
			}
			return &scenario.FrameworkFailure{Message: "the script has failed its test"}
		},
	})
	defer s.Close()

	restore, ok := replaceDefaultGomega(s)
	if !ok {
		t.Fatal(anotherScenarioRuns)
	}
	defer restore()

	j.Repeat = fmt.Sprintf("%s go test -count=1 -run %s", variables,
		plaintext.ShellWord("^"+regexp.QuoteMeta(t.Name())+"$"))
	j.Script = func(d *runner.Driver) ([]string, error) { return nil, s.Run(d, script) }
	res, err := scenario.Run(running, j)
	switch {
	case res.Verdict != harness.Valid:
		t.Fatal(spec.Describe(res))
	case err != nil:
		t.Fatalf("%v\nrepeat: %s", err, res.Plan.Repeat)
	}
	t.Log(spec.Describe(res))
}
