package spec

import (
	"io"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/suite"
)

func TestOnlyARunThatProvesTooLittleIsFollowedByTheNextSeed(t *testing.T) {
	thin := harness.Result{Verdict: harness.Unknown, Thin: true}
	for _, runs := range [][]harness.Result{ // by seed; the last one stands
		{{Verdict: harness.Valid}},
		{{Verdict: harness.Invalid}},
		{{Verdict: harness.Unknown}},
		{thin, {Verdict: harness.Valid}},
		{thin, {Verdict: harness.Invalid}},
		{thin, thin, thin},
	} {
		played := 0
		got := untilConclusive(suite.Knobs{}, seedsMax, runLog{w: io.Discard},
			func(k suite.Knobs) harness.Result { played++; return runs[k.Seed] })
		if want := runs[len(runs)-1].Verdict; got.Verdict != want || played != len(runs) {
			t.Errorf("%s after %d runs, want %s after %d", got.Verdict, played, want, len(runs))
		}
	}
}

func TestAControlEscapesOnlyIfNothingElseIsWrong(t *testing.T) {
	for shown, want := range map[string]bool{"": true, "a": true, "ab": false, "ax": false} {
		res := harness.Result{Verdict: harness.Valid, Plan: harness.Plan{Control: true}}
		for _, kind := range shown {
			res.Verdict = harness.Invalid
			res.Findings = append(res.Findings, harness.Finding{
				Verdict: harness.Invalid, Counts: map[string]int{string(kind): 1},
			})
		}
		if got := missedAnomalies(res, []string{"a", "b"}); got != want {
			t.Errorf("with %q: %t", shown, got)
		}
		if got := missedAnomalies(res, nil); got != (shown == "") {
			t.Errorf("with %q, and any kind wanted: %t", shown, got)
		}
	}
}
