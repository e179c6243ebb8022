package scenario

import (
	"fmt"
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/harness/suite"
	"cartwheel/internal/scenario"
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
	earlier := len(stepsSoFar())

	spec.ExpectValid(spec.RunScript(ctx, lookup, k, func(d *runner.Driver) (steps []string, failure error) {
		failure = runWithGomega(d, script, true, func(message string, skip int) {
			defer func() { _ = recover() }() // Ginkgo has recorded the failure, and the run must go on
			ginkgo.Fail(message, skip+1)
		})

		for _, step := range stepsSoFar()[earlier:] {
			steps = append(steps, step.Message)
			d.MarkStep(step.TimelineLocation.Time)
		}
		return steps, failure
	}))
}

// stepsSoFar returns the spec's calls of By.
func stepsSoFar() types.SpecEvents {
	return ginkgo.CurrentSpecReport().SpecEvents.WithType(types.SpecEventByStart)
}

// Test is [Run] for a test without a Ginkgo suite. The script may use Gomega, but neither By nor the
// methods of t. It must start goroutines through the cluster, as with Concurrently.
func Test(t *testing.T, k suite.Config, script func(*Cluster)) {
	t.Helper()
	k, variables, err := spec.ConfigureScript(os.LookupEnv, time.Now().Unix(), k)
	if err != nil {
		t.Fatal(err)
	}

	res, err := suite.Run(t.Context(), k, suite.Hooks{
		Repeat: fmt.Sprintf("%s go test -count=1 -run %s", variables, suite.Quoted("^"+regexp.QuoteMeta(t.Name())+"$")),
		Script: func(d *runner.Driver) ([]string, error) {
			return nil, runWithGomega(d, script, false, func(message string, skip int) {
				fmt.Fprintf(t.Output(), "%s: %s\n", types.NewCodeLocation(skip+1), message)
			})
		},
	})
	if err != nil || res.Verdict != harness.Valid {
		t.Fatal(spec.Where(res))
	}
	t.Log(spec.Where(res))
}
