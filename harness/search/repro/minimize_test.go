package repro

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/harness/verdict/failure"
)

// minimizeSample minimizes a run with three workloads and three kinds of fault. It fails if fails
// says so, which gets the kinds and the number of the run.
func minimizeSample(t *testing.T, m Minimizer, fails func(kinds []string, n int) bool) (MinimizedCase, []string) {
	c := caseUnder("kill", "pause", "partition")
	c.Failure, c.Test.Workload, c.Test.Time = "lost under kill", "set+unique+ttl", time.Minute
	for i := range c.Faults {
		f := &c.Faults[i]
		f.ID, f.Nodes = fmt.Sprint("f", i+1), []harness.NodeID{"n1"}
		f.Start, f.Stop = time.Duration(2*i+1)*time.Second, time.Duration(2*i+2)*time.Second
	}

	run := func(c Case, failed bool) harness.Result {
		res := resultWithAnomaly(c.Run, lostIf(failed))
		res.Plan.Workload, res.Plan.Nodes = c.Test.Workload, []harness.NodeID{"n1"}
		if failed {
			res.Findings[0].Checker, res.Findings[0].Workload = "unique durability", "unique"
		}
		return res
	}

	var tried []string
	m.Budget, m.Note = time.Hour, t.Logf
	m.Run = func(_ context.Context, c Case) (harness.Result, error) {
		if _, err := Decode(c.Encode()); err != nil { // as "cartwheel regress" runs it
			t.Error(err)
		}
		kinds := failure.FaultKinds(c.Faults)
		tried = append(tried, fmt.Sprint(c.Test.Workload, kinds))
		return run(c, strings.Contains(c.Test.Workload, "unique") && fails(kinds, len(tried))), nil
	}

	best, err := m.Minimize(t.Context(), c, run(c, true))
	if err != nil {
		t.Fatal(err)
	}
	return best, tried
}

func TestMinimizingTriesTheFailingWorkloadWithoutFaultsFirst(t *testing.T) {
	best, tried := minimizeSample(t, Minimizer{}, func([]string, int) bool { return true })
	if tried[0] != "unique[]" || !best.Case.IsIrreducible() || best.NeedsFault {
		t.Errorf("got %+v after %q, want unique without faults, tried first", best.Case, tried)
	}
}

func TestLoadWithoutFaultsIsShortened(t *testing.T) {
	c := caseUnder()
	c.Test.Workload, c.Test.Time = "register", 30*time.Second
	m := Minimizer{Budget: time.Hour, Note: t.Logf}
	m.Run = fakeRunner(func(c Case, _ int) string { return lostIf(c.Test.Time >= time.Second) })

	origin := resultWithAnomaly(c.Run, "lost")
	origin.Plan.Nodes = []harness.NodeID{"n1"}
	best, err := m.Minimize(t.Context(), c, origin)
	if got := best.Case.Test.Time; err != nil || got < time.Second || got > 3*time.Second || !best.Minimal {
		t.Errorf("got a load of %v, %v; want a finished search with 1 to 3 s", got, err)
	}
}

func TestRareFailureGetsMoreRunsBeforeItIsBlamedOnAFault(t *testing.T) {
	for every, want := range map[int]int{1: 2, 5: 4} { // runs without faults
		best, tried := minimizeSample(t, Minimizer{}, func(kinds []string, n int) bool {
			return slices.Contains(kinds, "pause") && n%every == 0
		})
		faultFree := slices.DeleteFunc(slices.Clone(tried), func(s string) bool {
			return !strings.HasSuffix(s, "[]")
		})
		if len(faultFree) != want || !best.NeedsFault ||
			every == 1 && fmt.Sprint(best.Case.Test.Workload, failure.FaultKinds(best.Case.Faults)) != "unique[pause]" {
			t.Errorf("one run in %d fails: got %+v after %q; want a case that needs a fault, and %d runs without",
				every, best.Case, tried, want)
		}
	}
}

func TestCoarseSearchKeepsTheFaultsOfTheName(t *testing.T) {
	best, tried := minimizeSample(t, Minimizer{Coarse: true}, func([]string, int) bool { return true })
	if !slices.Equal(tried, []string{"unique[kill]"}) || best.Case.CheckCanFail() != nil {
		t.Errorf("got %+v after %q, want only unique[kill] tried", best.Case, tried)
	}
}

func TestReplayEndsOnlyAtItsOwnFailure(t *testing.T) {
	for kind, ends := range map[string]bool{"lost": true, "other": false} {
		_, err := RunUntilFailure(t.Context(), caseUnder("kill").MatchesAnomaly,
			func(ctx context.Context, watch func(runner.Progress)) (harness.Result, error) {
				watch(runner.Progress{Violation: &harness.Anomaly{Kind: kind}})
				if (ctx.Err() != nil) != ends {
					t.Errorf("after %s: %v, want the replay to end: %t", kind, ctx.Err(), ends)
				}
				return harness.Result{}, errors.New("interrupted")
			})
		if (err == nil) != ends {
			t.Errorf("after %s: got %v, want success: %t", kind, err, ends)
		}
	}
}
