package launch_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"cartwheel/harness/reference"
)

func TestEachWorkloadHasItsNameAndADescription(t *testing.T) {
	for _, name := range reference.WorkloadNames() {
		if w, err := reference.Workload(name); err != nil || w.Name != name || w.Doc == "" {
			t.Errorf("%s calls itself %q: %q, %v; want the same name and a description", name, w.Name, w.Doc, err)
		}
	}
}

func TestManualHasTheQuestionsOfTheFirstWorkloads(t *testing.T) {
	const file = "../../docs/store/WORKLOADS.md"
	want := "| workload | question |\n| --- | --- |\n"
	for _, q := range reference.MainWorkloads() {
		if _, err := reference.Workload(q.Name); err != nil {
			t.Error(err)
		}
		want += fmt.Sprintf("| `%s` | %s |\n", q.Name, q.Question)
	}

	if text, err := os.ReadFile(file); err != nil || !strings.Contains(string(text), want+"\n") {
		t.Errorf("%s lacks this table (%v):\n%s", file, err, want)
	}
}
