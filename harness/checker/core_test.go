package checker

import (
	"slices"
	"testing"

	"github.com/cockroachdb/datadriven"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/history"
	"cartwheel/harness/verdict/counterexample"
)

// The minimal counterexample (core) of every anomaly must be a valid history, no larger than the
// original, in which the checker finds the same anomaly.
func TestEveryAnomalyHasMinimalCounterexample(t *testing.T) {
	anomalies, before, after := 0, 0, 0
	datadriven.Walk(t, "testdata/litmus", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			if d.Cmd != "check" {
				return d.Expected
			}

			var claims Claims
			if d.HasArg("mode") {
				d.ScanArgs(t, "mode", (*string)(&claims.Mode))
			}

			claims.Sessions, claims.forbidsAllAnomalies = d.HasArg("clients-retry"), d.HasArg("told")
			h := checkertest.History(t, d.Input)
			for _, arg := range d.CmdArgs {
				if slices.Contains(scriptOptions, arg.Key) {
					continue
				}

				c := Under(claims, checkerNamed(t, arg.Key))[0]
				if _, ok := c.(harness.PlanAware); ok || arg.Key == "progress" {
					break // these checkers need more than the operations that a core contains
				}

				f := c.Check(t.Context(), h)
				if f.Verdict != harness.Invalid {
					continue
				}

				for _, a := range f.Anomalies {
					left := counterexample.Of(t.Context(), c, h, f, a)
					small := slices.DeleteFunc(slices.Clone(h), func(op harness.Op) bool {
						return !slices.Contains(left, op.Index)
					})
					if err := history.Validate(small); err != nil {
						t.Errorf("%s: %s: the core of %s is invalid: %v", d.Pos, c.Name(), a.Kind, err)
					}
					again := c.Check(t.Context(), small)
					if !slices.ContainsFunc(again.Anomalies, func(b harness.Anomaly) bool {
						return a.Kind == b.Kind && a.Key == b.Key && a.Element == b.Element
					}) {
						t.Errorf("%s: %s: %s of %q: %v of %d lines do not show it",
							d.Pos, c.Name(), a.Kind, a.Key, left, len(h))
					}
					anomalies, before, after = anomalies+1, before+len(h), after+len(left)
				}
			}
			return d.Expected
		})
	})

	if anomalies < 50 || after >= before {
		t.Errorf("%d anomalies, of %d lines %d are left; want at least 50 anomalies, and fewer lines",
			anomalies, before, after)
	}
	t.Logf("%d anomalies: %d lines, %d in cores", anomalies, before, after)
}

// A core must not be invalid merely because it omits the write that a compare-and-set depends on.
func TestCounterexampleKeepsWritesThatCASNeeds(t *testing.T) {
	m, err := ModelNamed("cas-register")
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		name, history string
		want          []int // indexes of the invocations in the core
	}{
		{"a stale read", `
			0 put x z ok
			0 put x a ok
			0 cas x a b ok
			1 cas x b c ok
			2 get x ok sees=b`, []int{2, 4, 6, 8}},
		{"two swaps of one value", `
			0 put x a ok
			0 cas x a b ok
			0 cas x b c ok
			1 cas x b d ok`, []int{0, 2, 4, 6}},
		{"a swap that was rightly refused", `
			0 put x a ok
			0 put x b ok
			1 cas x a c fail
			2 get x ok sees=a`, []int{0, 2, 6}},
	} {
		h, register := checkertest.History(t, c.history), m.Checkers()[0]
		f := register.Check(t.Context(), h)
		if len(f.Anomalies) != 1 {
			t.Fatalf("%s: got %+v, want one anomaly", c.name, f)
		}
		got := slices.DeleteFunc(counterexample.Of(t.Context(), register, h, f, f.Anomalies[0]),
			func(i int) bool { return h[i].Kind != harness.Invoke })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got the invocations %v, want %v", c.name, got, c.want)
		}
	}
}
