package spec

import (
	"io"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/launch"
)

func TestOnlyInconclusiveRunsAreRetriedWithTheNextSeed(t *testing.T) {
	thin := harness.Result{Verdict: harness.Unknown, Thin: true}
	for _, runs := range [][]harness.Result{ // by seed; the last one is final
		{{Verdict: harness.Valid}},
		{{Verdict: harness.Invalid}},
		{{Verdict: harness.Unknown}},
		{thin, {Verdict: harness.Valid}},
		{thin, {Verdict: harness.Invalid}},
		{thin, thin, thin},
	} {
		count := 0
		got := runUntilConclusive(launch.Job{}, seedsMax, runEventPrinter{w: io.Discard},
			func(k launch.Job) harness.Result { count++; return runs[k.Seed] })
		if want := runs[len(runs)-1].Verdict; got.Verdict != want || count != len(runs) {
			t.Errorf("%s after %d runs, want %s after %d", got.Verdict, count, want, len(runs))
		}
	}
}

func TestControlIsInconclusiveOnlyIfNothingElseIsWrong(t *testing.T) {
	for shown, want := range map[string]bool{"": true, "a": true, "ab": false, "ax": false} {
		res := harness.Result{Verdict: harness.Valid, Plan: harness.Plan{Control: true}}
		for _, kind := range shown {
			res.Verdict = harness.Invalid
			res.Findings = append(res.Findings, harness.Finding{
				Verdict: harness.Invalid, Counts: map[string]int{string(kind): 1},
			})
		}
		if got := lacksExpectedAnomalies(res, []string{"a", "b"}); got != want {
			t.Errorf("lacksExpectedAnomalies with %q = %t, want %t", shown, got, want)
		}
		if got := lacksExpectedAnomalies(res, nil); got != (shown == "") {
			t.Errorf("with %q, and any kind wanted: %t", shown, got)
		}
	}
}

func TestShortControlIsFinalUnlessInconclusive(t *testing.T) {
	found := func(kind string, missing ...string) harness.Result {
		return harness.Result{Verdict: harness.Invalid, Missing: missing, Findings: []harness.Finding{
			{Verdict: harness.Invalid, Counts: map[string]int{kind: 1}},
		}}
	}
	for name, c := range map[string]struct {
		res   harness.Result
		final bool
	}{
		"the expected anomaly":       {found("a"), true},
		"another anomaly":            {found("x", "an event"), true},
		"an unverified fault":        {harness.Result{Verdict: harness.Unknown}, true},
		"no anomaly":                 {harness.Result{Verdict: harness.Valid}, false},
		"without its required event": {found("a", "an event"), false},
	} {
		c.res.Plan.Control = true
		_, final := tryShortControl(launch.Job{Time: time.Minute}, runEventPrinter{w: io.Discard},
			func(k launch.Job) harness.Result {
				if k.Time != shortLoadDuration {
					t.Errorf("got %v of load, want %v", k.Time, shortLoadDuration)
				}
				return c.res
			}, []string{"a"})
		if final != c.final {
			t.Errorf("%s: final is %t; want %t", name, final, c.final)
		}
	}
}

func TestHeadlineOfAControlNamesTheWeakSetting(t *testing.T) {
	res := harness.Result{Reasons: []string{"the reference store violated durability: 2 were lost"}}
	want := "the checker detected that this weak setting violates durability: 2 were lost"
	if got := firstVerdictReason(res, true); got != want || firstVerdictReason(res, false) != res.Reasons[0] {
		t.Errorf("got %q, and %q for other runs; want %q and %q", got, firstVerdictReason(res, false), want,
			res.Reasons[0])
	}
}
