package spec

import (
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
)

func TestLogNamesTheTargetsOfAFault(t *testing.T) {
	cut := harness.Fault{ID: "f1", Kind: "partition", Name: "isolate", Links: []harness.Link{
		{From: "n1", To: "n2"}, {From: "n2", To: "n1"},
	}}
	var out strings.Builder
	show := runEventPrinter{&out, "cart"}.progressPrinter()
	load := func(at time.Duration, note string, active ...harness.Fault) {
		show(runner.Progress{
			Phase: harness.Load, Elapsed: at, Remaining: 30*time.Second - at, OK: 7, Note: note,
			Active: active,
		})
	}

	load(0, "load began")
	load(time.Second, "f1 injected: partition isolate", cut)
	load(time.Second, "", cut)
	load(1500*time.Millisecond, "", cut) // too soon
	load(2*time.Second, "f1 healed: partition isolate")

	want := strings.Join([]string{
		"~ load began", "| f1 injected: partition isolate, n1 ⇹ n2",
		"~ load 1s of 30s, 0 operations/s, 7 ok, 0 failed, 0 indeterminate; partition isolate, n1 ⇹ n2",
		"~ f1 healed: partition isolate",
	}, "\n")
	if got := strings.ReplaceAll(strings.TrimSpace(out.String()), "cart               ", ""); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
