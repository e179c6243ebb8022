package availability

import (
	"testing"

	"cartwheel/harness"
)

// Reports draw a fault from the start of its injection, and must count the same operations.
func TestOperationDuringASlowInjectionCountsAsDuringTheFault(t *testing.T) {
	fault := &harness.Fault{ID: "f1", Kind: "pause"}
	evidence := &harness.Evidence{Injected: 9, Probes: []harness.Probe{{When: "before", Time: 2}}}
	h := []harness.Op{
		{Time: 1, Kind: harness.Invoke, Process: harness.NemesisProcess, Fault: fault},
		{Time: 3, Kind: harness.Invoke, F: harness.Get},
		{Time: 4, Kind: harness.OK, F: harness.Get},
		{Time: 9, Kind: harness.OK, Process: harness.NemesisProcess, Fault: fault, Evidence: evidence},
	}
	const want = "1 of 1 operations succeeded, and 1 of 1 during faults"
	if got := Outcomes().Check(t.Context(), h).Summary; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
