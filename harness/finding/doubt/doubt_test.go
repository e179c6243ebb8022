package doubt

import (
	"flag"
	"maps"
	"slices"
	"testing"

	"cartwheel/harness"
	"cartwheel/internal/manualtest"
)

var rewrite = flag.Bool("rewrite", false, "update the table of kinds in the manual")

func TestGoldenTableOfKinds(t *testing.T) {
	table := manualtest.Table{
		Page: "../../../docs/guides/UNKNOWN.md", Heading: "Causes",
		Columns: []string{"kind", "class", "what happened", "next step"},
	}
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		info := kinds[kind]
		if info.cause == "" {
			t.Errorf("the kind %s has no cause", kind)
		}
		table.AddRow("`"+string(kind)+"`", string(info.class), info.cause, info.advice)
	}
	table.Check(t, *rewrite)
}

func TestAdviceIgnoresTheWordsOfTheStore(t *testing.T) {
	var doubts List
	doubts.Add(WritesRefused, `the store refused 9 of 9 writes, most often with "retry budget exhausted"`)
	if got := Advice(harness.Result{AllDoubts: doubts}); got != checkClient {
		t.Errorf("got %q, want %q", got, checkClient)
	}
}

func TestDoubtsOfEarlierReleasesKeepTheirClass(t *testing.T) {
	for name, c := range map[string]struct {
		res                 harness.Result
		all, beyondCoverage int
	}{
		"valid":   {harness.Result{Verdict: harness.Valid}, 0, 0},
		"thin":    {harness.Result{Verdict: harness.Unknown, Thin: true, Reasons: []string{"a"}}, 1, 0},
		"trouble": {harness.Result{Verdict: harness.Unknown, Thin: true, Trouble: "a"}, 1, 1},
		"unknown": {harness.Result{Verdict: harness.Unknown}, 1, 1},
		"invalid": {harness.Result{Verdict: harness.Invalid, Doubts: []string{"a", "b"}}, 2, 2},
	} {
		if got := Of(c.res); len(got) != c.all || len(got.Except(Coverage)) != c.beyondCoverage {
			t.Errorf("%s: got %v, want %d doubts, and %d beyond coverage", name, got, c.all, c.beyondCoverage)
		}
	}
}
