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

// newUserModule returns a module outside the checkout, with the guide's example and a file of
// mistakes. It copies our requirements, so that it needs only the modules that this test was built
// with. A workspace would load the go.mod files of all modules, which may not have been downloaded.
func newUserModule(t *testing.T) string {
	g, dir := NewWithT(t), t.TempDir()
	root, err := filepath.Abs("../../..")
	g.Expect(err).NotTo(HaveOccurred())

	goMod := strings.Replace(readFile(g, root+"/go.mod"), "module cartwheel", "module scenarios", 1)
	guide := readFile(g, root+"/docs/guides/SCENARIOS.md")
	for name, text := range map[string]string{
		"go.mod":           fmt.Sprintf("%s\nrequire cartwheel v0.0.0\nreplace cartwheel => %q\n", goMod, root),
		"go.sum":           readFile(g, root+"/go.sum"),
		"store_test.go":    regexp.MustCompile("(?s)```go\n(.*?)```").FindStringSubmatch(guide)[1],
		"mistakes_test.go": readFile(g, "testdata/mistakes_test.go"),
		"exported_test.go": readFile(g, root+"/internal/scenario/export/testdata/exported_test.go"),
	} {
		g.Expect(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644)).To(Succeed())
	}
	return dir
}

func TestUserModuleRunsTheGuideAndNamesMistakes(t *testing.T) {
	g, dir := NewWithT(t), newUserModule(t)
	test := exec.CommandContext(t.Context(), "go", "test", "-v", "-ginkgo.json-report=report.json")
	test.Dir = dir
	test.Env = append(test.Environ(), "GOPROXY=off", "GOWORK=off", "RESULTS=out", "CLUSTER=", "SEED=", "TIME=",
		"N=", "R=", "W=")
	out, _ := test.CombinedOutput() // the mistakes fail
	for _, want := range []string{
		"--- PASS: TestExported", "--- FAIL: TestFatal", "as t.Fatal", "--- FAIL: TestGoroutine", "use Concurrently",
	} {
		g.Expect(strings.Contains(string(out), want)).To(BeTrue(), "want %q in:\n%s", want, out)
	}

	var reports []types.Report
	g.Expect(json.Unmarshal([]byte(readFile(g, dir+"/report.json")), &reports)).To(Succeed())
	g.Expect(reports[0].SpecReports.CountWithState(types.SpecStatePassed)).To(Equal(1))

	for _, spec := range reports[0].SpecReports {
		t.Run(spec.LeafNodeText, func(t *testing.T) { checkSpec(NewWithT(t), spec) })
	}
}

func checkSpec(g Gomega, spec types.SpecReport) {
	entries := make(map[string]string)
	for _, e := range spec.ReportEntries {
		entries[e.Name] = e.StringRepresentation()
	}

	verdict, message, isMistake := strings.Cut(spec.LeafNodeText, ": ")
	if !isMistake {
		g.Expect(readFile(g, entries["report"])).To(MatchRegexp(
			`(?s)<h2>Steps.*writing a value.*milk-1.*after a power loss.*inject f1.*heal f1.*milk-1.*<h2>Timeline`))
		return
	}

	g.Expect(spec.State).To(Equal(types.SpecStateFailed))
	g.Expect(spec.FailureMessage()).To(ContainSubstring(message))
	g.Expect(entries["verdict"]).To(Equal(verdict))
	if spec.ContainerHierarchyTexts[0] == "script" {
		g.Expect(spec.FailureLocation().String()).To(Equal(spec.LeafNodeLocation.String()))
	}
}
