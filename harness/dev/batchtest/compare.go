package batchtest

import (
	"bytes"
	"flag"
	"hash/crc32"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/runner"
)

var allBatched = flag.Bool("all-batched", false, "check every run of batchtest.Run in batches too")

// batchedOneIn is the share of runs that are compared by default, chosen by the test's name.
const batchedOneIn = 8

// Spill returns a history in a temporary file. With batchLines 1, nearly each key has its own batch.
func Spill(t testing.TB, lines []harness.Op, batchLines int) *batch.History {
	b := batch.NewBuilder(batch.Options{SpillBytes: 1, BatchLines: batchLines})
	for i := range lines {
		b.Add(&lines[i])
	}

	h := b.History()
	t.Cleanup(h.Close)
	return h
}

// RunAndSpotCheckBatches is [runner.Run]. Some runs keep their history in batches, and fail the
// test if their result differs from that of the whole history, which is the result that
// RunAndSpotCheckBatches returns.
func RunAndSpotCheckBatches(t testing.TB, o runner.Options) (harness.Result, error) {
	t.Helper()
	seed := int(crc32.ChecksumIEEE([]byte(t.Name())) >> 1)
	if seed%batchedOneIn != 0 && !*allBatched {
		return runner.Run(t.Context(), o)
	}

	var journal bytes.Buffer
	if o.Journal == nil {
		o.Journal = io.Discard
	}
	o.Journal = io.MultiWriter(&journal, o.Journal)
	o.Batches = batch.Options{SpillBytes: 1, BatchLines: []int{1, 30, 1000}[seed%3]}
	batched, err := runner.Run(t.Context(), o)
	if err != nil {
		return batched, err
	}

	lines, _, err := history.Read(&journal)
	whole := runner.Check(t.Context(), batched.Plan, o.Workload, lines, time.Hour)
	whole.Started, whole.Dir = batched.Started, batched.Dir
	if diff := cmp.Diff(whole, batched, ignoreBatchDependent); diff != "" {
		t.Errorf("the result differs (-whole +batches):\n%s", diff)
	}

	// If one checker needs the whole history, the runner has given it to the others too.
	needsAll := func(c harness.Checker) bool { return batch.NeedsWholeHistory(t.Context(), c) }
	if slices.ContainsFunc(o.Workload.Checkers, needsAll) {
		spilled := Spill(t, lines, o.Batches.BatchLines)
		for _, c := range o.Workload.Checkers {
			if needsPlan, ok := c.(harness.PlanAware); ok {
				c = needsPlan.WithPlan(whole.Plan)
			}
			ExpectSameWhenSpilled(t, c, lines, spilled)
		}
	}
	return whole, err
}

// ExpectSameWhenSpilled fails the test unless a checker finds the same in lines and in their
// spilled copy. It returns the verdict.
func ExpectSameWhenSpilled(
	t testing.TB, c harness.Checker, lines []harness.Op, spilled *batch.History,
) harness.Verdict {
	t.Helper()
	whole, batched := c.Check(t.Context(), lines), batch.Check(t.Context(), c, spilled)
	if diff := cmp.Diff(whole, batched, ignoreBatchDependent); diff != "" || spilled.Err() != nil {
		t.Errorf("%s: got the error %v, and these differences (-whole +batches):\n%s", c.Name(), spilled.Err(), diff)
	}
	return whole.Verdict
}

// ExpectSameEventCounts fails the test unless the events that take batches occur as often in lines
// as in their spilled copy.
func ExpectSameEventCounts(t testing.TB, events []harness.Event, lines []harness.Op, spilled *batch.History) {
	t.Helper()
	batches := slices.Collect(spilled.Batches())
	for _, e := range events {
		got := 0
		for _, part := range batches {
			got += e.Count(part)
		}
		if want := e.Count(lines); e.PerKey && got != want {
			t.Errorf("%s: got %d in batches, want %d", e.Name, got, want)
		}
	}
}

// ignoreBatchDependent ignores what may depend on batches: the choice of examples, the texts that
// quote them, and the measurement of causal consistency.
var ignoreBatchDependent = cmp.Options{
	cmpopts.IgnoreFields(harness.Result{}, "Plan", "Reasons"),
	cmpopts.IgnoreFields(harness.ClaimResult{}, "Detail"),
	cmpopts.IgnoreFields(harness.Doubt{}, "Text"),
	cmpopts.IgnoreFields(harness.Anomaly{}, "Further", "ByKey"),
	cmpopts.IgnoreSliceElements(func(doubt string) bool { return strings.HasPrefix(doubt, "not checked: ") }),
	cmpopts.AcyclicTransformer("withoutExamples", func(f harness.Finding) harness.Finding {
		if strings.HasSuffix(f.Checker, "causal") && f.Verdict == harness.Valid {
			f.Summary, f.Figures = "", nil
		}
		if f.Checker == "liveness" || f.Checker == "availability" { // these do not go by key
			return f
		}

		if f.Verdict != harness.Valid || f.Unsatisfied || f.Unchecked {
			f.Summary = ""
		}
		examples := f.Anomalies
		f.Anomalies, f.Picture = nil, nil
		for _, a := range examples {
			f.Anomalies = append(f.Anomalies, harness.Anomaly{Kind: a.Kind})
		}
		return f
	}),
}
