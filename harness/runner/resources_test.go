package runner_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/runner"
)

// runWithNotes runs a test without faults whose history is not in memory, and returns its notes.
func runWithNotes(
	t *testing.T, c harness.Checker, memoryBytes int64, adjust func(*runner.Options),
) (res harness.Result, notes string) {
	synctest.Test(t, func(t *testing.T) {
		o := newFixture(storeBugs{}, 7).options
		o.Workload, o.Nemesis, o.Dir = blindWriteWorkload(c), nil, t.TempDir()
		o.Progress = func(p runner.Progress) { notes += p.Note + "\n" + p.SoFar + "\n" }
		adjust(&o)

		o.Batches = batch.Options{SpillBytes: 1, MemoryBytes: memoryBytes}
		var err error
		if res, err = runner.Run(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	})
	return res, notes
}

func TestRunEndsTheLoadWhileItsHistoryCanStillBeChecked(t *testing.T) {
	for found, want := range map[harness.Verdict]harness.Verdict{
		harness.Valid: harness.Unknown, harness.Invalid: harness.Invalid,
	} {
		needsAll := checkerFunc(func(context.Context, []harness.Op) harness.Finding {
			return harness.Finding{Verdict: found}
		})
		res, notes := runWithNotes(t, needsAll, 4<<20, func(o *runner.Options) {
			o.Time, o.Rate, o.PreviewEvery = time.Hour, 100, time.Second
		})

		if res.Verdict != want || res.Findings[len(res.Findings)-1].Verdict != found ||
			!strings.Contains(strings.Join(res.Reasons, "\n"), "the load ended after") {
			t.Errorf("got %s with %q, want %s after a shortened load", res.Verdict, res.Reasons, want)
		}
		for _, want := range []string{"warning: 360000 operations need", "checked only after the load"} {
			if !strings.Contains(notes, want) {
				t.Errorf("got the notes %q, want %q", notes, want)
			}
		}
	}
}

func TestPreviewsGoOnInALongHistory(t *testing.T) {
	latePhantom := batch.NewChecker("late", func(_ context.Context, h *batch.History) harness.Finding {
		for lines := range h.Batches() {
			if slices.ContainsFunc(lines, func(op harness.Op) bool { return op.Time > 12*time.Second }) {
				return harness.Finding{Verdict: harness.Invalid, Anomalies: []harness.Anomaly{{Kind: "phantom"}}}
			}
		}
		return harness.Finding{Verdict: harness.Valid}
	})
	_, notes := runWithNotes(t, latePhantom, 0, func(o *runner.Options) {
		o.Time, o.PreviewEvery = 18*time.Second, 5*time.Second
	})

	for _, want := range []string{"nothing found up to 10s", "violated up to 15s: phantom"} {
		if !strings.Contains(notes, want) {
			t.Errorf("got the notes %q, want %q", notes, want)
		}
	}
}

func TestRunReportsALowRateAndTheProgressOfALongCheck(t *testing.T) {
	slow := checkerFunc(func(context.Context, []harness.Op) harness.Finding {
		time.Sleep(15 * time.Second)
		return harness.Finding{Verdict: harness.Valid}
	})
	res, notes := runWithNotes(t, slow, 0, func(o *runner.Options) { o.Time, o.Rate = time.Second/10, 50_000 })

	if want := "of the requested 50000 operations a second"; !strings.Contains(strings.Join(res.Reasons, "\n"), want) {
		t.Errorf("got the reasons %q, want %q", res.Reasons, want)
	}
	if want := "checking: about 50% done after 10s"; !strings.Contains(notes, want) {
		t.Errorf("got the notes %q, want %q", notes, want)
	}
}
