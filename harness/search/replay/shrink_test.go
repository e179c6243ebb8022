package replay

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/history/trace"
	"cartwheel/harness/launch"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/search/shrink"
	"cartwheel/harness/search/shrink/trial"
	"cartwheel/harness/suite"
	"cartwheel/internal/plaintext"
)

// runWithStaleReads returns the folder of a run that was not linearizable.
func runWithStaleReads(t *testing.T, clusterKind string) string {
	t.Helper()
	res, err := runConfig(t.Context(), suite.Config{
		Workload: "register-weak", Cluster: clusterKind, Seed: 2, Time: 6 * time.Second, Rate: 12,
		Nodes: 3, Concurrency: 4, Results: t.TempDir(),
	}, launch.Env{})
	if err != nil || res.Verdict != harness.Invalid {
		t.Fatalf("got %s, %v: %v; want an invalid run", res.Verdict, err, res.Reasons)
	}
	return res.Dir
}

// rewriteStoredPlan changes the plan that is stored in a folder.
func rewriteStoredPlan(t *testing.T, dir string, change func(*harness.Plan)) {
	t.Helper()
	file := filepath.Join(dir, "verdict.json")
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}

	var res harness.Result
	if err := json.Unmarshal(data, &res); err != nil {
		t.Fatal(err)
	}

	change(&res.Plan)
	if data, err = json.Marshal(res); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, data, 0o644); err != nil {
		t.Fatal(err)
	}
}

// shrinkToFewOperations shrinks a run to a few operations, and then interrupts the search.
func shrinkToFewOperations(t *testing.T, clusterKind string) (ShrinkResult, error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	return Shrink(ctx, ShrinkOptions{
		Path: runWithStaleReads(t, clusterKind), Budget: time.Hour, Flags: "--mutant M0",
		Results: t.TempDir(),
		OnTry: func(p shrink.Progress) {
			if p.Size.Keys == 1 && p.Size.Threads <= 2 && p.Size.Faults <= 1 && p.Size.Steps <= 4 {
				cancel()
			}
		},
	})
}

func TestStoredRunIsShrunkAndReplayed(t *testing.T) {
	for _, clusterKind := range []string{sim.Backend, sim.BackendGRPC} {
		t.Run(clusterKind, func(t *testing.T) { checkShrinkAndReplay(t, clusterKind) })
	}
}

func checkShrinkAndReplay(t *testing.T, clusterKind string) {
	got, err := shrinkToFewOperations(t, clusterKind)
	if err != nil {
		t.Fatal(err)
	}

	size := got.Outcome.Case.Size()
	if got.Kind != "not-linearizable" || got.Result.Verdict != harness.Invalid || size.Steps > 4 ||
		size.Threads > 2 || got.From.Steps < 50 || got.Outcome.Minimal {
		t.Fatalf("got %s %s: from %s to %s; want not-linearizable, from at least 50 steps to at most 4 in 2 threads",
			got.Checker, got.Kind, got.From, size)
	}
	if p := got.Result.Plan; p.Backend != clusterKind || p.Suite != "register-weak-shrunk" ||
		p.Repeat != "bin/cartwheel shrink --budget 0s --mutant M0 "+plaintext.ShellWord(got.Result.Dir) {
		t.Errorf("world %q, suite %q, repeat %q; want %q, register-weak-shrunk and a shrink command",
			p.Backend, p.Suite, p.Repeat, clusterKind)
	}

	for _, file := range []string{"history.jsonl", "verdict.json", "index.html", trace.File, trial.File} {
		if _, err := os.Stat(filepath.Join(got.Result.Dir, file)); err != nil {
			t.Error(err)
		}
	}

	again, err := Shrink(t.Context(), ShrinkOptions{Path: got.Result.Dir, Results: t.TempDir()})
	if err != nil || again.Outcome.Case.Size() != size || again.Outcome.Tries != 1 ||
		again.Result.Plan.Suite != "register-weak-shrunk" {
		t.Fatalf("again: %v, %+v; want the same case after one try", err, again.Outcome)
	}

	first, err1 := os.ReadFile(filepath.Join(got.Result.Dir, "history.jsonl"))
	second, err2 := os.ReadFile(filepath.Join(again.Result.Dir, "history.jsonl"))
	if err := errors.Join(err1, err2); err != nil || string(first) != string(second) {
		t.Errorf("the shrunk run is not the same when it is played again: %v", err)
	}
}

// A run from another backend is tried with several simulation seeds. If none reproduces it, the
// error says so.
func TestRealRunIsReproducedInSimulation(t *testing.T) {
	small, err := shrinkToFewOperations(t, sim.Backend)
	if err != nil {
		t.Fatal(err)
	}

	dir := small.Result.Dir
	rewriteStoredPlan(t, dir, func(p *harness.Plan) { p.Backend = "docker" })
	var notes []string
	env := launch.Env{
		Results: t.TempDir(),
		Note:    func(s string) { notes = append(notes, s) },
	}
	got, err := Shrink(t.Context(), ShrinkOptions{Path: dir, Env: env})
	if err != nil || got.Result.Plan.Backend != "sim" {
		t.Fatalf("got %v, %+v; want a simulated run", err, got.Result.Plan)
	}

	if text := strings.Join(notes, "\n"); !strings.Contains(text, "docker cluster") ||
		!strings.Contains(text, "shows it with seed") {
		t.Errorf("said %q, want notes about the docker cluster and the seed", text)
	}

	rewriteStoredPlan(t, dir, func(p *harness.Plan) { // quorums that are linearizable
		p.Read, p.Write = harness.ReadOptions{R: 2, Strict: true, Repair: "blocking"},
			harness.WriteOptions{W: 2, Strict: true}
	})

	_, err = Shrink(t.Context(), ShrinkOptions{Path: dir, Results: t.TempDir()})
	if !errors.Is(err, shrink.ErrNotShown) || !strings.Contains(err.Error(), "docker cluster") ||
		!strings.Contains(err.Error(), "20 seeds") {
		t.Errorf("got %v, want ErrNotShown after 20 seeds", err)
	}
}

func TestShrinkRefusesARunWithoutTheAnomaly(t *testing.T) {
	valid, err := runConfig(t.Context(), suite.Config{
		Workload: "cart", Nemesis: "none", Cluster: "sim",
		Time: 2 * time.Second, Rate: 5, Results: t.TempDir(),
	}, launch.Env{})
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		name string
		s    ShrinkOptions
		want string
	}{
		{name: "no anomaly", s: ShrinkOptions{Path: valid.Dir}, want: "no anomaly to keep"},
		{
			name: "another anomaly", s: ShrinkOptions{Path: runWithStaleReads(t, sim.Backend), Anomaly: "lost-write"},
			want: "only not-linearizable",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			if _, err := Shrink(t.Context(), c.s); !errors.Is(err, engine.ErrInvalid) ||
				!strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

func TestShrinkBeginsWithPrefixOfLongRun(t *testing.T) {
	res, err := runConfig(t.Context(), suite.Config{
		Workload: "register-weak", Cluster: sim.Backend, Seed: 2, Time: time.Minute, Rate: 6,
		Nodes: 3, Concurrency: 4, Results: t.TempDir(),
	}, launch.Env{})
	if err != nil {
		t.Fatal(err)
	}

	// The search itself gets no time.
	out, err := Shrink(t.Context(), ShrinkOptions{Path: res.Dir, Budget: 1, Results: t.TempDir()})
	if got := out.Outcome.Case.Size(); err != nil || got.Time >= out.From.Time || got.Steps >= out.From.Steps {
		t.Errorf("got %v, %v; want the first half of %v", got, err, out.From)
	}
}
