package trial

//cartwheel:test slow

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/reference"

	registercheck "cartwheel/harness/checker/register"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/shrink"
	"cartwheel/nemesis"
	"cartwheel/workloads"
	"cartwheel/workloads/cart"
	"cartwheel/workloads/register"
)

// weakRegister is a register workload with R=1 and W=1 that is checked for linearizability, which
// it violates.
func weakRegister() harness.Workload {
	r, w := harness.ReadOptions{R: 1, Repair: "none"}, harness.WriteOptions{W: 1}
	return harness.Workload{
		Name: "weak", Read: r, Write: w, Generator: register.Generator, Replay: register.Replay,
		Invoke: func(ctx context.Context, c harness.Client, op harness.Op) harness.Op {
			return harness.Perform(ctx, c, op, r, w)
		},
		Checkers: []harness.Checker{checker.Sanity(), registercheck.Zones()},
	}
}

func partition() harness.Nemesis { return new(nemesis.Partition) }

func record(t *testing.T, w harness.Workload, seed uint64) *sim.Recording {
	t.Helper()
	newCluster, reached := reference.Simulate(sim.Options{Seed: seed}, w.Store)
	rec, err := sim.Run(t.Context(), newCluster, runner.Options{
		Seed: seed, Workload: w, Nemesis: partition(), Target: reached, Time: 8 * time.Second,
		Rate: 20,
	})
	if err != nil {
		t.Fatal(err)
	}
	return rec
}

func TestCaseReproducesTheRecordedHistory(t *testing.T) {
	r := weakRegister()
	c := harness.Workload{
		Name: "cart", Generator: cart.Generator, Replay: cart.Replay,
		Invoke: r.Invoke, Checkers: r.Checkers,
	}

	d := workloads.MustFindPreset(cart.Presets(), "cart-deleted") // waits for a tombstone scan after the load
	d.Checkers = r.Checkers
	for _, w := range []harness.Workload{r, c, d} {
		rec := record(t, w, 3)
		c, err := From(rec.Plan, rec.History)
		if err != nil {
			t.Fatal(err)
		}

		trial, err := New(Options{Workload: w, Nemesis: partition, Checker: "zones"})
		if err != nil {
			t.Fatal(err)
		}

		again, err := trial.simulate(t.Context(), c, trial.runnerOptions(c, w))
		if err != nil {
			t.Fatal(err)
		}

		for i := range min(len(rec.History), len(again.History)) {
			if a, b := text(rec.History[i]), text(again.History[i]); a != b {
				t.Fatalf("%s: line %d was\n%s\nand became\n%s", w.Name, i, a, b)
			}
		}
		if len(rec.History) != len(again.History) || len(rec.History) < 200 {
			t.Errorf("%s: %d lines became %d; want the same number, at least 200",
				w.Name, len(rec.History), len(again.History))
		}
	}
}

// staleRead returns a trial and a case that shows a stale read.
func staleRead(t *testing.T, change func(*Options)) (*Trial, shrink.Case) {
	t.Helper()
	w := weakRegister()
	rec := record(t, w, 3)
	c, err := From(rec.Plan, rec.History)
	if err != nil {
		t.Fatal(err)
	}

	o := Options{Workload: w, Nemesis: partition, Checker: "zones", Kind: registercheck.NotLinearizable}
	o.Limit = 10 * time.Minute // a busy machine must not decide what a case shows
	change(&o)
	trial, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	return trial, c
}

func TestStaleReadIsShrunkToAHandfulOfSteps(t *testing.T) {
	trial, c := staleRead(t, func(*Options) {})
	out, err := shrink.Shrink(t.Context(), c, shrink.Options{ShowsAnomaly: trial.ShowsAnomaly})
	got := out.Case.Size()
	if err != nil || !out.Minimal || got.Steps > 8 || got.Threads > 2 || got.Keys != 1 ||
		got.Faults > 1 || got.Time > 10*time.Second {
		t.Fatalf("got %s after %d tries, %v: %+v; want a minimal case within 8 steps, 2 threads, 1 key, 1 fault and 10s",
			got, out.Tries, err, out)
	}

	root := t.TempDir()
	res, err := trial.Record(t.Context(), out.Case, root, nil, func(dir string) string {
		return "play " + dir
	})
	if err != nil || res.Verdict != harness.Invalid || !Shows(res, "zones", registercheck.NotLinearizable) {
		t.Fatalf("recorded: %s, %v: %v; want a violation of linearizability", res.Verdict, err, res.Reasons)
	}
	if len(res.Findings) != 2 || res.Plan.Repeat != "play "+res.Dir ||
		len(res.Plan.Schedule) != got.Faults || res.Plan.Concurrency != got.Threads {
		t.Errorf("recorded: %d findings, plan %+v; want 2 findings and the plan of %s",
			len(res.Findings), res.Plan, got)
	}

	stored, ok, err := Load(res.Dir)
	if err != nil || !ok {
		t.Fatalf("the recorded folder has a case: %t, %v; want true", ok, err)
	}
	if shown, err := trial.ShowsAnomaly(t.Context(), stored); err != nil || !shown {
		t.Errorf("the stored case shows it: %t, %v; want true", shown, err)
	}
	if _, ok, err := Load(root); ok || err != nil {
		t.Errorf("a folder without a case has one: %t, %v", ok, err)
	}
}

func TestTimedOutRunDoesNotShowTheAnomaly(t *testing.T) {
	trial, c := staleRead(t, func(o *Options) { o.Limit = time.Nanosecond })
	if shown, err := trial.ShowsAnomaly(t.Context(), c); shown || err != nil || trial.LastError() == nil {
		t.Errorf("got %t, %v, last %v; want false, no error and a last run", shown, err, trial.LastError())
	}
}

func TestInterruptedTrialReturnsTheContextError(t *testing.T) {
	trial, c := staleRead(t, func(*Options) {})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if shown, err := trial.ShowsAnomaly(ctx, c); shown || !errors.Is(err, context.Canceled) {
		t.Errorf("got %t, %v; want false, Canceled", shown, err)
	}
}

func TestHungSimulationIsReportedAndAbandoned(t *testing.T) {
	release, ended := make(chan struct{}), make(chan struct{})
	trial, c := staleRead(t, func(o *Options) {
		o.Limit, o.HangWait = time.Millisecond, time.Millisecond
		perform := o.Workload.Invoke
		first := true
		o.Workload.Invoke = func(ctx context.Context, cl harness.Client, op harness.Op) harness.Op {
			if first { // blocking on a channel from outside the bubble stops virtual time
				first = false
				<-release
				defer close(ended)
			}
			return perform(ctx, cl, op)
		}
	})

	if shown, err := trial.ShowsAnomaly(t.Context(), c); shown || !errors.Is(err, ErrHang) {
		t.Errorf("got %t, %v; want false, ErrHang", shown, err)
	}
	close(release)
	<-ended
}

func TestTrialNeedsAReplayAndItsChecker(t *testing.T) {
	w := weakRegister()
	if _, err := New(Options{Workload: w, Checker: "convergence"}); err == nil {
		t.Error("a checker that the workload lacks was accepted")
	}
	w.Replay = nil
	if _, err := New(Options{Workload: w, Checker: "zones"}); err == nil {
		t.Error("a workload that cannot replay was accepted")
	}
}

func TestCaseFromPlanAndHistory(t *testing.T) {
	p := harness.Plan{Nodes: []harness.NodeID{"n1", "n2"}, Concurrency: 3}
	h := []harness.Op{
		// process 2 would use n1 by default
		{Process: 2, Kind: harness.Invoke, F: harness.Put, Key: "k", Node: "n2"},
		{Process: harness.NemesisProcess, Kind: harness.Invoke, F: "partition"},
		{Process: 2, Kind: harness.Info, F: harness.Put, Key: "k", Node: "n2"},
		{Process: 5, Kind: harness.Invoke, F: harness.Put, Key: "k", Node: "n2", Time: 7},
	}

	c, err := From(p, h)
	if err != nil || len(c.Steps) != 2 || !slices.Equal(c.Threads, []harness.NodeID{"n1", "n2", "n2"}) {
		t.Fatalf("got %+v, %v; want 2 steps, and threads at n1, n2 and n2", c, err)
	}
	if s := c.Steps[1]; s.Thread != 2 || s.At != 7 || s.Put != 2 {
		t.Errorf("got %+v, want put 2 by thread 2 at time 7", s)
	}
	if _, err := From(harness.Plan{}, h); err == nil {
		t.Error("a plan that says nothing was accepted")
	}

	h[3].Node = "n1"
	if _, err := From(p, h); err == nil {
		t.Error("a thread with two nodes was accepted")
	}
}

func text(op harness.Op) string {
	b, err := json.Marshal(op)
	if err != nil {
		panic(err)
	}
	return string(b)
}

func TestLimitGrowsWithCase(t *testing.T) {
	trial := Trial{o: Options{Limit: time.Second}}
	for _, c := range []struct {
		load  time.Duration
		steps int
		want  time.Duration
	}{
		{time.Second, 10, time.Second},
		{5 * time.Minute, 10, 10 * time.Second},
		{time.Second, 50_000, 10 * time.Second},
	} {
		if got := trial.limitFor(shrink.Case{Time: c.load, Steps: make([]harness.Step, c.steps)}); got != c.want {
			t.Errorf("%d steps in %v: got %v, want %v", c.steps, c.load, got, c.want)
		}
	}
}
