package scenario_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/onsi/ginkgo/v2/types"
	. "github.com/onsi/gomega"
)

func readFile(g Gomega, path string) string {
	data, err := os.ReadFile(path)
	g.Expect(err).NotTo(HaveOccurred())
	return string(data)
}

// A userModule is the folder of a module outside the checkout.
type userModule string

// newUserModule returns a module with the guide's example and the files of testdata, and builds its
// tests. It copies our requirements, so that it needs only the modules that this test was built
// with. A workspace would load the go.mod files of all modules, which may not have been downloaded.
func newUserModule(t *testing.T) userModule {
	g, dir := NewWithT(t), t.TempDir()
	root, err := filepath.Abs("../../..")
	g.Expect(err).NotTo(HaveOccurred())

	goMod := strings.Replace(readFile(g, root+"/go.mod"), "module cartwheel", "module scenarios", 1)
	guide := readFile(g, root+"/docs/guides/SCENARIOS.md")
	g.Expect(os.CopyFS(dir, os.DirFS("testdata"))).To(Succeed())
	for name, text := range map[string]string{
		"go.mod":           fmt.Sprintf("%s\nrequire cartwheel v0.0.0\nreplace cartwheel => %q\n", goMod, root),
		"go.sum":           readFile(g, root+"/go.sum"),
		"store_test.go":    regexp.MustCompile("(?s)```go\n(.*?)```").FindStringSubmatch(guide)[1],
		"exported_test.go": readFile(g, root+"/harness/scenario/export/testdata/exported_test.go"),
	} {
		g.Expect(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644)).To(Succeed())
	}

	build := commandIn(t, dir, "go", "test", "-tags=nodrivers", "-vet=off", "-c", "-o", "tests")
	out, err := build.CombinedOutput()
	g.Expect(err).NotTo(HaveOccurred(), "%s", out)
	return userModule(dir)
}

func commandIn(t *testing.T, dir, name string, args ...string) *exec.Cmd {
	c := exec.CommandContext(t.Context(), name, args...)
	c.Dir = dir
	c.Env = append(c.Environ(), "GOPROXY=off", "GOWORK=off", "CLUSTER=", "TIME=", "N=", "R=", "W=", "SEED=1",
		"RESULTS="+t.TempDir(), "MOCK="+serveMockStore(t))
	return c
}

// tests returns the command that runs some tests, in a folder of their own.
func (m userModule) tests(t *testing.T, pattern string, flags ...string) *exec.Cmd {
	dir := t.TempDir()
	NewWithT(t).Expect(os.CopyFS(dir, os.DirFS("testdata"))).To(Succeed())
	return commandIn(t, dir, string(m)+"/tests", append(flags, "-test.v", "-test.run=^Test("+pattern+")$")...)
}

// specs returns the command that runs some specs. See [specReports].
func (m userModule) specs(t *testing.T, flags ...string) *exec.Cmd {
	return m.tests(t, "Scenarios", append(flags, "-ginkgo.no-color", "-ginkgo.v", "-ginkgo.json-report=report.json")...)
}

// outputOf returns what a command prints. It must exit with this code.
func outputOf(t *testing.T, c *exec.Cmd, code int) string {
	t.Helper()
	out, _ := c.CombinedOutput()
	if got := c.ProcessState.ExitCode(); got != code {
		t.Fatalf("got the exit code %d, want %d:\n%s", got, code, out)
	}
	return string(out)
}

// expectTexts reports each text that an output lacks.
func expectTexts(t *testing.T, out string, texts ...string) {
	t.Helper()
	for _, want := range texts {
		if !strings.Contains(out, want) {
			t.Errorf("want %q in:\n%s", want, out)
		}
	}
}

// specReports returns the reports of the specs that a command has run.
func specReports(t *testing.T, c *exec.Cmd) types.SpecReports {
	g := NewWithT(t)
	var reports []types.Report
	g.Expect(json.Unmarshal([]byte(readFile(g, c.Dir+"/report.json")), &reports)).To(Succeed())
	specs := reports[0].SpecReports.WithLeafNodeType(types.NodeTypeIt)
	return specs.WithState(types.SpecStatePassed | types.SpecStateFailureStates)
}

// lastEntry returns the value of a spec's last report entry with a name.
func lastEntry(spec types.SpecReport, name string) (value string) {
	for _, e := range spec.ReportEntries {
		if e.Name == name {
			value = e.StringRepresentation()
		}
	}
	return value
}

func TestInAUsersModule(t *testing.T) {
	m := newUserModule(t)
	for name, test := range map[string]func(*testing.T, userModule){
		"the guide and an export pass":             testGuideAndExport,
		"the idioms of Ginkgo work":                testIdioms,
		"mistakes are named":                       testMistakes,
		"an unmet expectation accuses nobody":      testUnmetExpectation,
		"an undescribed answer leaves it unknown":  testUndescribedAnswer,
		"a run on real nodes is not cached":        testNoCache,
		"a call after the script fails":            testLateCall,
		"each repetition has a new seed":           testRepetitions,
		"a label filter only chooses specs":        testLabelFilter,
		"no retry or Skip hides a violation":       testHiddenFailures,
		"a signal heals the faults":                testSignals,
		"the timeout of go test heals the faults":  testTimeoutOfGoTest,
		"the next spec runs after a timeout":       testTimeoutsOfSpecs,
		"no goroutine fails a later scenario":      testGoroutinesLeftBehind,
		"a failed script is never valid":           testFailuresOfGoroutines,
		"a script that stops virtual time is left": testStoppedClock,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, m)
		})
	}
}

func testGuideAndExport(t *testing.T, m userModule) {
	expectTexts(t, outputOf(t, m.tests(t, "Exported"), 0), "--- PASS: TestExported")

	guide := m.specs(t, "-ginkgo.focus-file=store_test.go")
	outputOf(t, guide, 0)
	g := NewWithT(t)
	g.Expect(readFile(g, lastEntry(specReports(t, guide)[0], "report"))).To(MatchRegexp(
		`(?s)<h2>Steps.*writing a value.*milk.*after a power loss.*inject f1.*heal f1.*milk.*<h2>Timeline`))
}

func testIdioms(t *testing.T, m userModule) {
	idioms := m.specs(t, "-ginkgo.label-filter=idioms", "-ginkgo.randomize-all", "-ginkgo.fail-fast",
		"-ginkgo.sem-ver-filter=1.2.0", "-ginkgo.junit-report=junit.xml")
	expectTexts(t, outputOf(t, idioms, 0), "7 Passed | 0 Failed | 1 Pending")
}

func testMistakes(t *testing.T, m userModule) {
	expectTexts(t, outputOf(t, m.tests(t, "Fatal"), 1), "as t.Fatal")
	expectTexts(t, outputOf(t, m.tests(t, "NamedFault"), 0), "--- PASS: TestNamedFault")

	mistakes := m.specs(t, "-ginkgo.label-filter=mistakes")
	if out := outputOf(t, mistakes, 1); strings.Contains(out, "violated") {
		t.Errorf("the correct store is accused:\n%s", out)
	}

	specs := specReports(t, mistakes)
	NewWithT(t).Expect(specs).To(HaveLen(strings.Count(readFile(NewWithT(t), "testdata/mistakes_test.go"), "\tEntry(")))
	for _, spec := range specs {
		t.Run(spec.LeafNodeText, func(t *testing.T) { checkMistake(NewWithT(t), spec) })
	}
}

func checkMistake(g Gomega, spec types.SpecReport) {
	verdict, message, _ := strings.Cut(spec.LeafNodeText, ": ")
	g.Expect(spec.State).To(Equal(types.SpecStateFailed))
	g.Expect(spec.FailureMessage()).To(ContainSubstring(message))
	g.Expect(lastEntry(spec, "verdict")).To(Equal(verdict))

	switch spec.ContainerHierarchyTexts[0] {
	case "script":
		g.Expect(spec.FailureLocation().String()).To(Equal(spec.LeafNodeLocation.String()))
	case "blocked":
		g.Expect(spec.FailureMessage()).To(ContainSubstring(" at mistakes_test.go:%d", spec.LeafNodeLocation.LineNumber))
	}
}
