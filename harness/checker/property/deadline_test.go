package property

import (
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/history/batch"
)

func TestAdviceNamesASyncOnlyAfterAllNodesLostPower(t *testing.T) {
	const sync, settle = "missing fsync", "raise --settle"
	all := []harness.NodeID{"n1", "n2"}
	for name, c := range map[string]struct {
		fault harness.Fault
		at    time.Duration     // the put is acknowledged after 2 s
		onN2  []harness.Sibling // n1 ends without a value
		want  string
	}{
		"all nodes lost power":  {harness.Fault{Kind: "power", Nodes: all}, 3 * time.Second, nil, sync},
		"one node lost power":   {harness.Fault{Kind: "power", Nodes: all[:1]}, 3 * time.Second, nil, settle},
		"all nodes were killed": {harness.Fault{Kind: "kill", Nodes: all}, 3 * time.Second, nil, settle},
		"the put came later":    {harness.Fault{Kind: "power", Nodes: all}, time.Second, nil, settle},
		"a node has the value": {
			harness.Fault{Kind: "power", Nodes: all}, 3 * time.Second, []harness.Sibling{{Value: "v1"}}, settle,
		},
	} {
		var lines []harness.Op
		for _, op := range []harness.Op{
			{F: harness.Put, Key: "k", Value: "v1", Time: 2 * time.Second},
			{Process: harness.NemesisProcess, Fault: &c.fault, Evidence: &harness.Evidence{Injected: c.at}},
			{F: "settle", Phase: harness.Settle},
			{F: harness.ReplicaRead, Key: "k", Node: "n1", Phase: harness.Final},
			{F: harness.ReplicaRead, Key: "k", Node: "n2", Phase: harness.Final, Siblings: c.onN2},
		} {
			for _, op.Kind = range []harness.Kind{harness.Invoke, harness.OK} {
				op.Index = len(lines)
				lines = append(lines, op)
			}
		}

		loss := harness.Finding{Anomalies: []harness.Anomaly{{Kind: replica.LostWrite, Key: "k", Ops: []int{0}}}}
		got := strings.Join(allowForSlowConvergence(loss, batch.Of(lines), "").Anomalies[0].Story, " ")
		advice := slices.DeleteFunc([]string{sync, settle}, func(s string) bool { return !strings.Contains(got, s) })
		if !slices.Equal(advice, []string{c.want}) {
			t.Errorf("%s: got %q, want only the advice %q", name, got, c.want)
		}
	}
}
