package legacy_test

import (
	"fmt"
	"testing"

	"cartwheel/harness/history/legacy"
)

func TestDecodeResultFindsOnlyTheWorkloadsOfAMixedRun(t *testing.T) {
	for _, c := range []struct{ run, checker, want string }{
		{"cart+register", "register lost-writes", "register"},
		{"cart+register", "cart monotonic counter", "cart"},
		{"cart+register", "monotonic counter", ""},
		{"cart+register", "register", ""},
		{"monotonic", "monotonic counter", ""},
	} {
		data := fmt.Appendf(nil, `{"plan":{"workload":%q},"findings":[{"checker":%q}]}`, c.run, c.checker)
		if res, err := legacy.DecodeResult(data); err != nil || res.Findings[0].Workload != c.want {
			t.Errorf("%s: got %+v, %v; want the workload %q", data, res.Findings, err, c.want)
		}
	}
}

func TestDecodeResultFindsCausesHeldNodesAndWorkloadsOfEvents(t *testing.T) {
	res, err := legacy.DecodeResult([]byte(`{"plan": {"workload": "set+ttl"},
		"findings": [{"anomalies": [{"story": ["Lost.", "Probable cause: clock skew. It was ahead."]}, {}]}],
		"faults": [{"evidence": {"reached": {"call": "write", "file": "wal"}, "probes": [
			{"what": "n1 was held before writing wal"}, {"what": "n2 was held before writing log"}]}}],
		"events": [{"name": "a write was acknowledged in ttl"}, {"name": "a read in flight"}]}`))
	if err != nil {
		t.Fatal(err)
	}

	anomalies, probes := res.Findings[0].Anomalies, res.Faults[0].Evidence.Probes
	got := fmt.Sprintf("%q", []any{
		anomalies[0].Cause, anomalies[1].Cause, probes[0].Held, probes[1].Held,
		res.Events[0].Workload, res.Events[1].Workload,
	})
	if want := `["clock-skew" "" "n1" "" "ttl" ""]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
