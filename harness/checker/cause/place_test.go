package cause

import (
	"fmt"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
)

func TestOnlyAProvedAnomalyRulesOutLaterFaults(t *testing.T) {
	var faults []timeline.Window
	for i, id := range []string{"f1", "f2", "f3"} { // 10 s to 12 s, 30 s to 32 s, 50 s to 52 s
		from := time.Duration(10+20*i) * time.Second
		faults = append(faults, timeline.Window{
			Fault: harness.Fault{ID: id}, Begun: from, To: from + 2*time.Second,
		})
	}

	for _, c := range []struct {
		at     time.Duration
		proved bool
		want   string
	}{
		{1, true, "[] [f1 f2 f3]"},
		{1, false, "[] []"},
		{31, true, "[f2] [f3]"},
		{36, true, "[f2] [f3]"},
		{45, true, "[f2] [f3]"},
		{51, false, "[f3] []"},
	} {
		var a harness.Anomaly
		spans := []EvidenceSpan{{From: c.at * time.Second, To: c.at * time.Second}}
		if !c.proved {
			spans = append(spans, EvidenceSpan{From: 53 * time.Second, To: 53 * time.Second, Final: true})
		}
		SetNearAndLaterFaults(&a, spans, c.proved, faults, 5*time.Second)
		if got := fmt.Sprint(a.Near, a.Later); got != c.want {
			t.Errorf("%+v: near and later are %s", c, got)
		}
	}
}

func TestRelateFaultsSuspectsAPowerLossIfOnlyFinalReadsShowTheAnomaly(t *testing.T) {
	final, duringLoad := EvidenceSpan{From: 90, To: 91, Final: true}, EvidenceSpan{From: 50, To: 51}

	for _, c := range []struct {
		firstKind string
		spans     []EvidenceSpan
		want      string
	}{
		{"power", []EvidenceSpan{final}, "[f1]"},
		{"pause", []EvidenceSpan{final}, "[f2]"},
		{"power", []EvidenceSpan{duringLoad, final}, "[f2]"},
	} {
		faults := []timeline.Window{
			{Fault: harness.Fault{ID: "f1", Kind: c.firstKind}, Begun: 10, To: 12},
			{Fault: harness.Fault{ID: "f2", Kind: "clock"}, Begun: 30, To: 32},
		}

		var a harness.Anomaly
		SetNearAndLaterFaults(&a, c.spans, false, faults, 5)
		if got := fmt.Sprint(a.Near); got != c.want {
			t.Errorf("%s, then %v: near are %s, want %s", c.firstKind, c.spans, got, c.want)
		}
	}
}

func TestWrongResponseIsCompleteAndALossIsNot(t *testing.T) {
	for kind, want := range map[string]bool{
		"stale-read": true, "too-many-siblings": true, "expired-early": true, "G0-realtime": true,
		"lost-write": false, "divergent": false, "unrecovered": false, "a user's own": false,
	} {
		if EndsWithLastOp(kind) != want {
			t.Errorf("%s: want %t", kind, want)
		}
	}
}
