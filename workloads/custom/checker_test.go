package custom

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/history/batch"
)

func fixedChecker(f harness.Finding) harness.Checker {
	return batch.NewWholeChecker("c", func(context.Context, []harness.Op) harness.Finding { return f })
}

func TestGoldenFindingsOfAUsersChecker(t *testing.T) {
	final := func(index int, f string, phase harness.Phase, kind harness.Kind) harness.Op {
		return harness.Op{Index: index, Process: harness.FinalProcess, F: f, Phase: phase, Kind: kind}
	}
	whole := []harness.Op{
		{F: "enqueue", Kind: harness.OK, Phase: harness.Load},
		final(1, harness.SettleOp, harness.Settle, harness.OK),
		final(2, harness.ReplicaRead, harness.Final, harness.OK),
		final(3, harness.EndOp, harness.Final, harness.OK),
	}

	with := func(i int, kind harness.Kind) []harness.Op {
		h := slices.Clone(whole)
		h[i].Kind = kind
		return h
	}

	type anomalies = []harness.Anomaly
	lost := slices.Repeat(anomalies{{Kind: "lost", Ops: []int{0, 2}}}, 1000)
	var summaries strings.Builder
	for _, c := range []struct {
		h         []harness.Op
		said      harness.Verdict
		anomalies anomalies
		want      harness.Verdict
		counts    map[string]int // of anomalies, by kind
	}{
		{whole, harness.Valid, nil, harness.Valid, nil},
		{whole, harness.Invalid, lost, harness.Invalid, map[string]int{"lost": 1000}},
		{whole, harness.Invalid, nil, harness.Invalid, map[string]int{"violation": 1}},
		{[]harness.Op{{F: "a"}}, harness.Invalid, nil, harness.Invalid, map[string]int{"violation": 1}},
		{whole, harness.Valid, lost, harness.Unknown, nil},
		{whole, "", nil, harness.Unknown, nil},
		{whole, harness.Invalid, anomalies{{Ops: []int{9}}}, harness.Unknown, nil},
		{whole, harness.Invalid, anomalies{{Kind: "<b>"}}, harness.Unknown, nil},
		{whole[:3], harness.Invalid, lost, harness.Unknown, nil},
		{with(2, harness.Fail), harness.Invalid, lost, harness.Unknown, nil},
		{with(1, harness.Info), harness.Invalid, lost, harness.Unknown, nil},
	} {
		f := WrapChecker(fixedChecker(harness.Finding{Verdict: c.said, Anomalies: c.anomalies}), "").
			Check(t.Context(), c.h)
		if f.Verdict != c.want || !maps.Equal(f.Counts, c.counts) || len(f.Anomalies) > finding.ExamplesMax {
			t.Errorf("got %s with %v and %d examples, want %s with %v",
				f.Verdict, f.Counts, len(f.Anomalies), c.want, c.counts)
		}
		summaries.WriteString(f.Summary + "\n")
	}
	datadriven.RunTest(t, "testdata/summaries", func(*testing.T, *datadriven.TestData) string {
		return summaries.String()
	})
}

func TestFinalReadsRepeatUntilNodesAgreeAndCheckPasses(t *testing.T) {
	for _, c := range []struct {
		second  string
		verdict harness.Verdict
		left    int
	}{{"[1]", harness.Valid, 0}, {"[]", harness.Valid, 1}, {"[1]", harness.Invalid, 1}} {
		ct := convergenceTracker{checker: fixedChecker(harness.Finding{Verdict: c.verdict})}
		left := ct.unconvergedKeys(t.Context(), []harness.Op{
			{F: harness.ReplicaRead, Kind: harness.OK, Result: []byte("[1]")},
			{F: harness.ReplicaRead, Kind: harness.OK, Result: []byte(c.second)},
		})
		if len(left) != c.left {
			t.Errorf("%+v: keys left: %q; want %d", c, left, c.left)
		}
	}
}

func TestAvailabilityIsOnlyMeasured(t *testing.T) {
	w, err := Workload{Name: "queue", Checker: fixedChecker(harness.Finding{})}.New(harness.Terms{})
	if err != nil {
		t.Fatal(err)
	}
	h := []harness.Op{{F: "enqueue", Kind: harness.Invoke}, {Index: 1, F: "enqueue", Kind: harness.OK}}
	f := w.Checkers[len(w.Checkers)-1].Check(t.Context(), h)
	if f.Checker != "availability" || f.Verdict != harness.Valid || !f.Informational {
		t.Errorf("got %+v, want a valid, informational finding on availability", f)
	}
}
