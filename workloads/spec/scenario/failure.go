package scenario

import (
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/onsi/ginkgo/v2/types"
	"github.com/onsi/gomega"

	"cartwheel/harness/runner"
	"cartwheel/internal/scenario"
	"cartwheel/internal/text/plaintext"
)

// runWithGomega runs a script with a Gomega of its own, and returns the expectation that the store
// did not meet. It calls report for the first failure of any kind. The failed line of the script is
// skip frames above report's caller.
func runWithGomega(
	d *runner.Driver, script func(*Cluster), inGinkgo bool, report func(message string, skip int),
) error {
	if !gomegaInUse.CompareAndSwap(false, true) {
		return d.Abortf("another scenario is running in this process: remove t.Parallel")
	}
	defer gomegaInUse.Store(false)

	var first sync.Once
	s := scenario.NewSession(d, func(message string) {
		first.Do(func() { report(message, framesToScript()) })
	})

	defer func(usual gomega.Gomega) { gomega.Default = usual }(gomega.Default)
	gomega.Default = gomega.NewGomega(func(message string, _ ...int) {
		if listAgainstString.MatchString(message) {
			s.Refusef("a read returns a list of values, which never equals a string: use ConsistOf\n%s", message)
		}
		if misusedGomega.MatchString(message) {
			s.Refusef("%s", message)
		}
		s.Fail(summarize(message), message)
	})
	gomega.SetDefaultEventuallyTimeout(scenario.WaitLimit)
	gomega.SetDefaultEventuallyPollingInterval(scenario.PollInterval)

	s.OnPanic = func(p any, stack string) { endIfGinkgoPanicked(s, p, stack) }
	s.RefusesGoroutines = !inGinkgo
	return s.Run(script)
}

// gomegaInUse is set while a script has replaced the default Gomega.
var gomegaInUse atomic.Bool

// endIfGinkgoPanicked ends a script that has called Fail or Skip.
func endIfGinkgoPanicked(s *scenario.Session, p any, stack string) {
	ended, byGinkgo := p.(types.GinkgoError)
	switch {
	case !byGinkgo:
	case strings.Contains(stack, "ginkgo/v2.Skip("):
		s.Refusef("it has called Skip, which belongs before Run")
	default:
		message := fmt.Sprintf("the script has called Fail at %s", ended.CodeLocation)
		s.Fail(message, message)
	}
}

// libraryFunction matches the functions that can be on the stack between a script and its failure.
var libraryFunction = regexp.MustCompile(
	`^(runtime\.|reflect\.|sync\.|slices\.|github\.com/onsi/|cartwheel/(internal|workloads/spec)/scenario\.)`)

// framesToScript returns how many frames above its caller the script is.
func framesToScript() int {
	const depthMax = 64
	callers := make([]uintptr, depthMax)
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers)])
	for skip := 0; ; skip++ {
		if frame, more := frames.Next(); !more || !libraryFunction.MatchString(frame.Function) {
			return skip
		}
	}
}

var (
	// goType matches the type that Gomega prints before each value.
	goType        = regexp.MustCompile(`(?m)^\s+<[^>]+>: `)
	misusedGomega = regexp.MustCompile(
		`(?m)^\s*\w+ matcher (requires|expects) |The function passed to \w+ (had an invalid|has) signature`)
	listAgainstString = regexp.MustCompile(`(?s)Expected\s+<\[\]string .*\nto equal\s+<string>`)
)

const summaryCharsMax = 300

// summarize returns a message of Gomega as a short line.
func summarize(message string) string {
	return plaintext.Truncate(strings.Join(strings.Fields(goType.ReplaceAllString(message, "")), " "), summaryCharsMax)
}
