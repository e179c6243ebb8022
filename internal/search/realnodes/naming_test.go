package realnodes

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/hunt"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/repro"
)

func TestAnEntryHidesNoFailureUnderAnotherFault(t *testing.T) {
	var h Hunt
	h.known.Failures = map[string]string{"lost under power": "r", "lost without faults": "r"}
	failed := func(kinds ...string) harness.Result {
		res := harness.Result{Dir: t.TempDir(), Findings: []harness.Finding{
			{Verdict: harness.Invalid, Counts: map[string]int{"lost": 1}},
		}}
		for _, kind := range kinds {
			res.Plan.Schedule = append(res.Plan.Schedule, harness.Fault{Kind: kind})
			res.Faults = append(res.Faults, harness.FaultRecord{Fault: harness.Fault{Kind: kind}})
		}
		if err := os.WriteFile(filepath.Join(res.Dir, "test.json"), []byte("{}"), 0o644); err != nil {
			t.Fatal(err)
		}
		return res
	}
	for _, step := range []struct {
		kinds, cause string
		replays      int
	}{{"power", "power", 0}, {"kill power", "power", 3}, {"kill power", "kill", 3}, {"kill", "kill", 0}} {
		replays := 0
		names, err := h.names(t.Context(), func(_ context.Context, c repro.Case) (harness.Result, error) {
			replays++
			if slices.Contains(failure.Kinds(c.Faults), step.cause) {
				return failed(step.cause), nil
			}
			return harness.Result{Verdict: harness.Valid}, nil
		}, failed(strings.Fields(step.kinds)...))
		if err != nil || len(names) != 1 || names[0].Name != "lost under "+step.cause ||
			replays != step.replays {
			t.Errorf("%+v: got %+v after %d replays, %v", step, names, replays, err)
		}
	}
}

func TestAnUndecidedCheckerIsReportedUnlessNodesWereDown(t *testing.T) {
	for failed, want := range map[string]int{"sanity": 1, "crashes": 0} {
		res := harness.Result{Findings: []harness.Finding{
			{Checker: "lasting", Verdict: harness.Unknown}, {Checker: failed, Verdict: harness.Invalid},
		}}
		if got := undecided(attempt{Result: res}, hunt.Example{}); len(got) != want {
			t.Errorf("beside %s: got %+v", failed, got)
		}
		if got := undecided(attempt{Result: res, interrupted: true}, hunt.Example{}); got != nil {
			t.Errorf("beside %s, in a run that was cut off: got %+v", failed, got)
		}
	}
}
