package page

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/report"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/search/seeds"
)

func TestPagesShowWhichEventsOccurredUnderWhichFaults(t *testing.T) {
	res := harness.Result{Verdict: harness.Valid, Logged: []harness.LoggedEvent{
		{Name: "<b>handoff"},
		{Name: "election", Count: 3, Log: "n1.log", Line: 7, Under: map[string]int{"kill": 1, "partition": 2}},
	}}

	r := result.Result{Plan: result.Plan{Target: "etcd"}}
	data, _ := json.Marshal(result.SummarizeRealRun(res))
	for range 2 {
		r.Tally.Add(seeds.Outcome{End: seeds.Passed, Report: seeds.Report{Data: data}})
	}

	dir := t.TempDir()
	if err := WritePage(dir, r); err != nil {
		t.Fatal(err)
	}
	if err := report.Write(dir, res, batch.Of(nil)); err != nil {
		t.Fatal(err)
	}

	for file, wants := range map[string][]string{
		report.IndexFile: {"partition 2, kill 1", "logs.html#line=7&amp;log=n1.log"},
		PageFile:         {"partition 4, kill 2"},
	} {
		page, err := os.ReadFile(filepath.Join(dir, file))
		for _, want := range append(wants, "&lt;b&gt;handoff", "never occurred") {
			if !strings.Contains(string(page), want) {
				t.Errorf("%s lacks %q (%v)", file, want, err)
			}
		}
	}

	want := "events in the logs: <b>handoff (never); election (partition 4, kill 2)"
	if got := Text(r); !strings.Contains(got, "\n"+want+"\n") {
		t.Errorf("got %q, want %q", got, want)
	}
}
