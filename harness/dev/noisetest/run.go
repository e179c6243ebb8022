package noisetest

import (
	"bytes"
	"context"
	"flag"
	"hash/crc32"
	"io"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/dev/batchtest"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/history"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
)

var allNoise = flag.Bool("all-noise", false, "check every history of noisetest.Run again with noise")

// recheckedOneIn is the share of ordinary histories that are checked again, chosen by the test's name.
const recheckedOneIn = 16

// Run is [batchtest.RunAndSpotCheckBatches], followed by [ExpectSameConclusions]. It also checks some
// histories again with noise, among them all in which the harness has recorded an error or a
// conclusion of its own. That check has to do without the conclusions.
func Run(t testing.TB, o runner.Options) (harness.Result, error) {
	t.Helper()
	var journal bytes.Buffer
	if o.Journal == nil {
		o.Journal = &journal
	} else {
		o.Journal = io.MultiWriter(&journal, o.Journal)
	}

	res, err := batchtest.RunAndSpotCheckBatches(t, o)
	if err != nil {
		return res, err
	}
	ExpectSameConclusions(t, res)

	isSampled := crc32.ChecksumIEEE([]byte(t.Name()))%recheckedOneIn == 0
	if *allNoise || isSampled || hasOwnWords(journal.Bytes()) {
		lines, _, err := history.Read(&journal)
		if err != nil {
			t.Fatal(err)
		}
		expectSameCheck(t, res, o.Workload, withoutConclusions(lines))
	}
	return res, nil
}

// withoutConclusions removes what a run has concluded from its probes, so that the check must find the
// proof in the requests. The reports of exits and of damaged nodes stay.
func withoutConclusions(lines []harness.Op) []harness.Op {
	states := nodestate.FromHistory(lines)
	return slices.DeleteFunc(lines, func(op harness.Op) bool {
		return op.F == nodestate.ReportOp && states[op.Node].RestsOnProbes()
	})
}

func hasOwnWords(journal []byte) bool {
	return slices.ContainsFunc([]string{`"error_kind":`, `"flaws":`, `"problems":`, nodestate.ReportOp}, func(field string) bool {
		return bytes.Contains(journal, []byte(field))
	})
}

// expectSameCheck checks a run again, with noise in its history and in its checkers' findings.
func expectSameCheck(t testing.TB, res harness.Result, w harness.Workload, lines []harness.Op) {
	t.Helper()
	w.Terms, w.Checkers = Scramble(w.Terms), slices.Clone(w.Checkers)
	for i, c := range w.Checkers {
		w.Checkers[i] = noisyChecker{c}
	}

	noisy := runner.Check(t.Context(), Scramble(res.Plan), w, Scramble(lines), time.Hour)
	noisy.Started, noisy.Dir = res.Started, res.Dir

	// The counterexamples of a checker that takes a plan are not minimized.
	res = Scramble(res)
	for _, f := range res.Findings {
		for i := range f.Anomalies {
			f.Anomalies[i].Core = nil
		}
	}
	ExpectSameFacts(t, res, noisy)
}

// A noisyChecker replaces the sentences of a checker with noise.
type noisyChecker struct{ harness.Checker }

func (c noisyChecker) Workload() string { return batch.NamedFinding(c.Checker).Workload }

func (c noisyChecker) WithPlan(p harness.Plan) harness.Checker {
	if inner, ok := c.Checker.(harness.PlanAware); ok {
		return noisyChecker{inner.WithPlan(p)}
	}
	return c
}

func (c noisyChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return Scramble(batch.Check(ctx, c.Checker, batch.Of(h)))
}

// conclusions are what commands and hunts derive from the result of a run.
type conclusions struct {
	Advice       string
	Summary      result.RunSummary
	Degradations map[string]bool // by name: whether it is severe
}

// ExpectSameConclusions fails the test if noise in a result changes its advice, the names and sizes of
// its failures, or how a hunt counts it.
func ExpectSameConclusions(t testing.TB, res harness.Result) {
	t.Helper()
	ExpectSame(t, res, func(res harness.Result) conclusions {
		c := conclusions{doubt.Advice(res), result.SummarizeRealRun(res), map[string]bool{}}

		triage := failure.Triage{AlwaysNameWorkload: true}
		failures := triage.Classify(failure.InstancesInRun(res, nil))
		for _, f := range failures {
			c.Summary.Failures = append(c.Summary.Failures, result.GroupOf(f, result.Example{}))
		}
		c.Summary.Record.AddGrid(res, failures)

		res.Dir = "" // frequent errors are counted in the history, and not in the result
		measurements, _ := failure.MeasureDegradations(res)
		for _, m := range measurements {
			c.Degradations[m.Name()] = m.Severe
		}
		return c
	})
}
