package scenario_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	. "github.com/onsi/gomega"

	"cartwheel/internal/testmark"
)

// serveMockStore serves one map as three nodes, and returns their addresses. The store loses the
// keys that end with "lost", and refuses the value "queued" with a status that looks like a
// success.
func serveMockStore(t *testing.T) string {
	var values sync.Map
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		switch value, exists := values.Load(r.URL.Path); {
		case r.Method == http.MethodGet && exists:
			_, _ = fmt.Fprint(w, value)
		case r.Method == http.MethodGet:
			w.WriteHeader(http.StatusNotFound)
		case strings.HasPrefix(string(body), "queued"):
			w.WriteHeader(http.StatusAccepted)
		case !strings.HasSuffix(r.URL.Path, "lost"):
			values.Store(r.URL.Path, string(body))
		}
	}))
	t.Cleanup(server.Close)
	return fmt.Sprintf("n1=%s,n2=%[1]s,n3=%[1]s", server.Listener.Addr())
}

// lineOf returns the line of testdata/endings_test.go that ends with a comment.
func lineOf(t *testing.T, comment string) string {
	before, _, _ := strings.Cut(readFile(NewWithT(t), "testdata/endings_test.go"), " // "+comment+"\n")
	return fmt.Sprint("endings_test.go:", strings.Count(before, "\n")+1)
}

func testUnmetExpectation(t *testing.T, m userModule) {
	out := outputOf(t, m.tests(t, "Unmet"), 1)
	expectTexts(t, out, "invalid: an expectation of the scenario was not met",
		"the expectation at "+lineOf(t, "unmet"), `get of "k" at n1 returned ["milk-1"]`)

	g := NewWithT(t)
	report := readFile(g, regexp.MustCompile(`see (.*)`).FindStringSubmatch(out)[1])
	g.Expect(regexp.MustCompile(`.{0,80}\bviolated\b.{0,80}`).FindAllString(out+report, -1)).To(BeEmpty())
}

func testUndescribedAnswer(t *testing.T, m userModule) {
	expectTexts(t, outputOf(t, m.tests(t, "UndescribedAnswer"), 1), "unknown: ", "n3 answered PUT", "with status 202")
}

func testNoCache(t *testing.T, m userModule) {
	first := commandIn(t, string(m), "go", "test", "-tags=nodrivers", "-vet=off", "-run=TestMock", ".")
	second := commandIn(t, string(m), "go", first.Args[1:]...)
	second.Env = first.Env

	outputOf(t, first, 0)
	NewWithT(t).Expect(outputOf(t, second, 0)).NotTo(ContainSubstring("(cached)"))
}

func testLateCall(t *testing.T, m userModule) {
	const message = "mistake in the script: the script has ended"
	expectTexts(t, outputOf(t, m.tests(t, "LateCall|Simulated"), 1), lineOf(t, "late cleanup")+": "+message)
	expectTexts(t, outputOf(t, m.specs(t, "-ginkgo.focus=late call"), 1), "[FAILED] "+message, lineOf(t, "late spec"))
}

func testRepetitions(t *testing.T, m userModule) {
	seedsOf := func(seed string, c *exec.Cmd) []string {
		c.Env = append(c.Env, "SEED="+seed)
		seeds := regexp.MustCompile(`SEED=\d+`).FindAllString(outputOf(t, c, 0), -1)
		return slices.Compact(slices.Sorted(slices.Values(seeds)))
	}
	repeated := func(ginkgoSeed string) *exec.Cmd {
		return m.specs(t, "-ginkgo.focus=repeated", "-ginkgo.seed="+ginkgoSeed)
	}

	g := NewWithT(t)
	g.Expect(seedsOf("", m.tests(t, "Simulated", "-test.count=3"))).To(HaveLen(3))
	g.Expect(seedsOf("7", m.tests(t, "Simulated", "-test.count=2"))).To(ConsistOf("SEED=7"))

	seeds := seedsOf("", repeated("1"))
	g.Expect(seeds).To(HaveLen(3))
	g.Expect(seedsOf("", repeated("1"))).To(Equal(seeds))
	g.Expect(seedsOf("", repeated("2"))).NotTo(ContainElement(BeElementOf(seeds)))
}

func testLabelFilter(t *testing.T, m userModule) {
	expectTexts(t, outputOf(t, m.specs(t, "-ginkgo.label-filter=fast"), 0), "sim/scenario", "1 Passed")
}

func testHiddenFailures(t *testing.T, m userModule) {
	expectTexts(t, outputOf(t, m.specs(t, "-ginkgo.focus=flaky script"), 0), "1 Flaked")
	expectTexts(t, outputOf(t, m.specs(t, "-ginkgo.focus=skipping script"), 1), "was skipped, but its run has failed")

	out := outputOf(t, m.specs(t, "-ginkgo.focus=flaky store"), 1)
	for _, ending := range []string{"returns", "panics", "times out", "skips"} {
		NewWithT(t).Expect(out).To(MatchRegexp(`"flaky store %s" at .* has found a violation`, ending))
	}
}

// expectHealed fails unless the fault of a command has been active, and is no longer.
func expectHealed(t *testing.T, c *exec.Cmd, out string) {
	t.Helper()
	expectTexts(t, out, "the fault is active", "the script was at "+lineOf(t, "sleep"))
	NewWithT(t).Expect(filepath.Join(c.Dir, "cut.n3")).NotTo(BeAnExistingFile())
}

func testSignals(t *testing.T, m userModule) {
	for _, test := range []struct {
		signal  syscall.Signal
		command *exec.Cmd
	}{
		{syscall.SIGINT, m.tests(t, "Sleep|SleepSuccessor")},
		{syscall.SIGTERM, m.specs(t, "-ginkgo.focus=sleeps")},
		{syscall.SIGHUP, m.specs(t, "-ginkgo.focus=sleeps")},
	} {
		g, c := NewWithT(t), test.command
		if signal.Ignored(test.signal) { // as under nohup; the command would inherit that
			continue
		}
		printed, err := c.StdoutPipe()
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(c.Start()).To(Succeed())

		var out strings.Builder
		for lines := bufio.NewScanner(printed); lines.Scan(); {
			if fmt.Fprintln(&out, lines.Text()); lines.Text() == "the fault is active" {
				g.Expect(c.Process.Signal(test.signal)).To(Succeed())
			}
		}

		g.Expect(c.Wait()).To(MatchError("exit status 1"), "%v", &out)
		g.Expect(out.String()).NotTo(ContainSubstring("=== RUN   TestSleepSuccessor"))
		expectHealed(t, c, out.String())
	}
}

func skipLongWait(t *testing.T) {
	testmark.Slow(t)
}

func testTimeoutOfGoTest(t *testing.T, m userModule) {
	skipLongWait(t)
	c := m.tests(t, "Sleep", "-test.timeout=15s")
	out := outputOf(t, c, 1)
	expectTexts(t, out, "raise it with -timeout")
	expectHealed(t, c, out)
}

func testTimeoutsOfSpecs(t *testing.T, m userModule) {
	c := m.specs(t, "-ginkgo.focus=timeout")
	expectHealed(t, c, outputOf(t, c, 1))
	expectResults(t, c, "timedout unknown", "timedout unknown", "timedout unknown", "passed valid")
}

// expectResults fails unless the specs of a command have these states and verdicts.
func expectResults(t *testing.T, c *exec.Cmd, want ...string) {
	t.Helper()
	var results []string
	for _, spec := range specReports(t, c) {
		results = append(results, fmt.Sprint(spec.State, " ", lastEntry(spec, "verdict")))
	}
	NewWithT(t).Expect(results).To(Equal(want))
}

func testGoroutinesLeftBehind(t *testing.T, m userModule) {
	c := m.specs(t, "-ginkgo.focus=left behind")
	expectTexts(t, outputOf(t, c, 1), "without waiting for its goroutine at "+lineOf(t, "forgotten"))
	expectResults(t, c, "timedout unknown", "failed unknown", "passed valid")
}

func testFailuresOfGoroutines(t *testing.T, m userModule) {
	c := m.specs(t, "-ginkgo.focus=own goroutine")
	expectTexts(t, outputOf(t, c, 1), "the expectation at "+lineOf(t, "goroutine fails"))
	expectResults(t, c, "failed invalid", "failed invalid", "panicked unknown", "failed invalid", "failed unknown",
		"passed valid")

	expectTexts(t, outputOf(t, m.tests(t, "ErrorInScript"), 1), "invalid: an expectation of the scenario was not met")
}

func testStoppedClock(t *testing.T, m userModule) {
	skipLongWait(t)
	out := outputOf(t, m.specs(t, "-ginkgo.focus=stopped clock"), 1)
	expectTexts(t, out, "it has stopped virtual time at "+lineOf(t, "mutex"), "1 Passed | 1 Failed")
}
