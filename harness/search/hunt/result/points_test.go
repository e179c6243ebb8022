package result

import (
	"slices"
	"testing"

	"cartwheel/harness"
)

func TestPointsThatWerePassedCountAsNotTried(t *testing.T) {
	write := harness.Point{Call: harness.CallWrite, File: "wal"}
	var first, second Points
	first.addEvidence(harness.Evidence{Reached: &write, Passed: []string{write.String()}}, false)
	second.addEvidence(harness.Evidence{Passed: []string{write.String(), "after syncing wal"}}, false)
	second.addEvidence(harness.Evidence{Reached: &harness.Point{Function: "main.apply"}}, false)
	first.merge(second)
	if got := first.String(); got != "1 of 2 crash points tried, and 1 function" ||
		!slices.Equal(first.Untried(), []string{"after syncing wal"}) {
		t.Errorf("got %q without %q", got, first.Untried())
	}
}

func TestOnlyACrashOfSeveralNodesTriesAPointTogether(t *testing.T) {
	point, nodes := harness.Point{Call: harness.CallWrite, File: "wal"}, []harness.NodeID{"n1", "n2"}
	evidence := harness.Evidence{
		Injected: 1, Healed: 2, Probes: []harness.Probe{{}}, Reached: &point, Passed: []string{point.String()},
	}

	res := harness.Result{Plan: harness.Plan{Nodes: nodes}}
	for _, f := range []harness.Fault{
		{Kind: "stall", Nodes: nodes}, {Kind: "crash", Nodes: nodes[:1]}, {Kind: "crash", Nodes: nodes},
	} {
		res.Faults = append(res.Faults, harness.FaultRecord{Fault: f, Evidence: evidence})
	}

	if got := SummarizeRealRun(res).Points; got.Calls[point.String()] != 3 || got.Together[point.String()] != 1 {
		t.Errorf("got %#v, want three faults, and one of them together", got)
	}
}
