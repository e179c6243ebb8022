package launch_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/replay"
	"cartwheel/harness/search/repro"
)

func TestCaseRunsAfterItsEarlierRunsAndRecordsThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		res, err := runner.Stored(runLosingWrites(t, newWriteLosingStore()))
		if err != nil {
			t.Fatal(err)
		}

		run, err := repro.RunOf(res)
		if err != nil {
			t.Fatal(err)
		}

		c := repro.Case{Failure: "a under pause", Run: run, Earlier: []repro.Run{{Test: run.Test}}}
		r := replay.Options{Env: newWriteLosingStore()}
		r.Results = t.TempDir()
		res, err = replay.RunCase(t.Context(), c.Encode(), r)
		if err != nil || res.Verdict != harness.Invalid {
			t.Fatalf("got %q, %v; want an invalid run", res.Reasons, err)
		}

		wantRuns(t, r.Results, res.Dir)
		if again, err := repro.CaseOf(res, run.Test, "a"); err != nil || len(again.Earlier) != 1 {
			t.Errorf("got %+v, %v; want one earlier run", again, err)
		}

		c.Faults[0].Nodes = []harness.NodeID{"n9"}
		if _, err := replay.RunCase(t.Context(), c.Encode(), r); !isUsageError(err, "n9") {
			t.Errorf("a fault on a missing node: %v", err)
		}
	})
}

func TestShrinkingDoesNotRepeatTheRunWithoutFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		notes, env := "", withResults(newWriteLosingStore(), t.TempDir())
		env.Note = func(text string) { notes += text + "\n" }
		got, err := replay.Shrink(t.Context(), replay.ShrinkOptions{
			Path:       runLosingWrites(t, newWriteLosingStore()),
			Budget:     time.Hour,
			Env:        env,
			NeedsFault: true,
		})
		if err != nil || len(got.Outcome.Case.Schedule) != 1 || strings.Contains(notes, ": 0 faults") {
			t.Errorf("want one fault and no run without faults, got %v after\n%s", err, notes)
		}
	})
}
