package suite

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestEachWorkloadHasItsNameAndADescription(t *testing.T) {
	for _, name := range Workloads() {
		if w, err := Workload(name); err != nil || w.Name != name || w.Doc == "" {
			t.Errorf("%s calls itself %q: %q, %v; want the same name and a description", name, w.Name, w.Doc, err)
		}
	}
}

func TestManualHasTheQuestionsOfTheFirstWorkloads(t *testing.T) {
	const file = "../../docs/store/WORKLOADS.md"
	want := "| workload | question |\n| --- | --- |\n"
	for _, q := range Questions() {
		if _, err := Workload(q.Workload); err != nil {
			t.Error(err)
		}
		want += fmt.Sprintf("| `%s` | %s |\n", q.Workload, q.Asks)
	}

	if text, err := os.ReadFile(file); err != nil || !strings.Contains(string(text), want+"\n") {
		t.Errorf("%s lacks this table (%v):\n%s", file, err, want)
	}
}
