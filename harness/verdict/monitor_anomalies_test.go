package verdict

import (
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
)

func TestMonitorAnomalyGetsTheFaultAndRequestOfItsOwnTime(t *testing.T) {
	var h []harness.Op
	for i, key := range []string{"cart", "other", "cart"} {
		for _, kind := range []harness.Kind{harness.Invoke, harness.OK} {
			at := time.Duration(2*i) * time.Second
			h = append(h, harness.Op{Index: len(h), Time: at, Kind: kind, F: harness.Get, Key: key, Node: "n1"})
		}
	}

	res := harness.Result{
		Findings: []harness.Finding{{Anomalies: []harness.Anomaly{{Key: "cart", At: 3 * time.Second, Ops: []int{99}}}}},
		Faults: []harness.FaultRecord{{
			Fault:    harness.Fault{ID: "f1", Kind: "pause", Nodes: []harness.NodeID{"n1"}},
			Evidence: harness.Evidence{Injected: time.Second, Healed: 4 * time.Second},
		}},
	}

	addLikelyTriggers(res, h)
	if a := res.Findings[0].Anomalies[0]; !slices.Equal(a.Faults, []string{"f1"}) || !slices.Equal(a.Ops, []int{0}) {
		t.Errorf("got the faults %q and the operations %v, want f1 and 0", a.Faults, a.Ops)
	}
}
