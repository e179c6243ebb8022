package scenario

import (
	"cmp"
	"errors"
	"regexp"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"
	"github.com/onsi/gomega"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/harness/suite"
	"cartwheel/workloads/spec"
)

// The defaults of Eventually. The timeout is generous, because a busy machine must not fail a spec.
const (
	eventuallyTimeout = time.Minute
	pollingInterval   = 200 * time.Millisecond
)

// scriptTimeLimit is the default of Config.Time, which only limits a script.
const scriptTimeLimit = 5 * time.Minute

// Run starts a cluster, runs the script on it, and fails the spec unless the run is valid. k names
// the run, and may name a target file. lookup is os.LookupEnv; see package spec for the variables.
// Run changes Gomega's default timeout and polling interval.
func Run(ctx ginkgo.SpecContext, lookup func(string) (string, bool), k suite.Config, script func(*Cluster)) {
	ginkgo.GinkgoHelper()
	gomega.SetDefaultEventuallyTimeout(eventuallyTimeout)
	gomega.SetDefaultEventuallyPollingInterval(pollingInterval)

	k.Nemesis, k.Time = cmp.Or(k.Nemesis, "partition,pause,kill"), cmp.Or(k.Time, scriptTimeLimit)
	spec.ExpectValid(spec.RunScript(ctx, lookup, k, func(d *runner.Driver) ([]string, error) {
		c := &Cluster{driver: d, puts: make(map[string]int), stopped: make(map[harness.NodeID]bool)}
		failure := gomega.InterceptGomegaFailure(func() { script(c) })
		return stepsSoFar(), asOneLine(failure)
	}))
}

// stepsSoFar returns the texts of the spec's calls of By.
func stepsSoFar() (steps []string) {
	for _, e := range ginkgo.CurrentSpecReport().SpecEvents.WithType(types.SpecEventByStart) {
		steps = append(steps, e.Message)
	}
	return steps
}

// goTypePattern matches the type that Gomega prints before each value.
var goTypePattern = regexp.MustCompile(`(?m)^\s+<[^>]+>: `)

func asOneLine(failure error) error {
	if failure == nil {
		return nil
	}
	return errors.New(strings.Join(strings.Fields(goTypePattern.ReplaceAllString(failure.Error(), "")), " "))
}
