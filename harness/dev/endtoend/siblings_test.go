package endtoend

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"cartwheel/internal/testmark"
)

const siblingsExample = "../../../docs/examples/siblings"

func TestExampleHasTheSpecOfTheREADME(t *testing.T) {
	words := func(file string) string {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Join(strings.Fields(string(text)), " ")
	}

	spec := regexp.MustCompile("```go (.*?) ```").FindStringSubmatch(words("../../../README.md"))[1]
	if !strings.Contains(words(siblingsExample+"/scenarios/store_test.go"), spec) {
		t.Errorf("the example lacks the README's spec: %s", spec)
	}
}

func TestExampleWithSiblingsPassesItsSpecs(t *testing.T) {
	testmark.Slow(t)
	p := newProject(t, nil)
	root, err := filepath.Abs("../../..")
	if err == nil {
		err = os.CopyFS(p.dir, os.DirFS(siblingsExample))
	}
	if err != nil {
		t.Fatal(err)
	}

	p.expect(valid, "client check", "The check passed")
	p.expect(valid, "test --time 10s --rate 30 --workload delete",
		"VALID: siblings satisfied eventual consistency with siblings")

	c := exec.CommandContext(t.Context(), "sh", "-c",
		`go mod edit -replace=cartwheel="$0" && go mod tidy && go test -tags nodrivers -v -timeout 30m`, root)
	c.Dir = p.dir + "/scenarios"
	if out, err := c.CombinedOutput(); err != nil || !strings.Contains(string(out), "3 Passed") {
		t.Errorf("got %v, want three specs to pass:\n%s", err, out)
	}
}
