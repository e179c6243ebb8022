package cause

import (
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/timeline"
)

func TestLossNamesOnlyFaultsThatTouchedItsReplicas(t *testing.T) {
	h := []harness.Op{{
		Process: harness.FinalProcess, F: harness.Owners, Key: "k", Owners: []harness.NodeID{"n1", "n2"},
	}}
	for _, c := range []struct {
		key   string
		fault harness.Fault
		named bool
	}{
		{"k", harness.Fault{Kind: "kill", Nodes: []harness.NodeID{"n2"}}, true},
		{"k", harness.Fault{Kind: "kill", Nodes: []harness.NodeID{"n4"}}, false},
		{"k", harness.Fault{Kind: "partition", Links: []harness.Link{{From: "n3", To: "n1"}}}, true},
		{"k", harness.Fault{Kind: "partition", Links: []harness.Link{{From: "n4", To: "n1"}}}, false},
		{"without owners", harness.Fault{Kind: "kill", Nodes: []harness.NodeID{"n4"}}, true},
	} {
		a := harness.Anomaly{Story: []string{"Lost."}}
		loss := LostWriteTimes{Sent: 2, Acked: 3, MissedAt: 4, Replicas: ReplicasOf(h, c.key, "n3")}
		loss.AttributeToFaults(&a, []timeline.Window{{Fault: c.fault, From: 1, To: 5}})
		if (len(a.Faults) == 1) != c.named {
			t.Errorf("%+v: got %q, want the fault named: %t", c, a.Story, c.named)
		}
	}
}

func TestNearestIndeterminateWritesAreAdded(t *testing.T) {
	var all []calls.Call
	for i, key := range strings.Fields("k k other k k k k k") {
		all = append(all, calls.Call{
			Inv:  &harness.Op{Index: 10 * i, F: harness.Put, Key: key},
			Done: &harness.Op{Index: 10*i + 5, Kind: harness.Info},
		})
	}
	a := harness.Anomaly{Key: "k", Ops: []int{12, 68}, Story: []string{"Lost."}}
	AddIndeterminateWrites(&a, all)
	if !slices.Equal(a.Ops, []int{12, 68, 10, 30, 40}) {
		t.Errorf("got %v, want operations [12 68 10 30 40]", a.Ops)
	}
}
