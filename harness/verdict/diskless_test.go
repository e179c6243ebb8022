package verdict

import (
	"strings"
	"testing"

	"cartwheel/harness"
)

func TestDisklessRemarksNameTheKilledNodes(t *testing.T) {
	kill := func(n harness.NodeID, diskless bool) harness.FaultRecord {
		return harness.FaultRecord{Fault: harness.Fault{Kind: "kill", Nodes: []harness.NodeID{n}, Diskless: diskless}}
	}

	for want, faults := range map[string][]harness.FaultRecord{
		"":                   {kill("n1", false), kill("n2", false)},
		"only n2 was killed": {kill("n2", true), kill("n2", true)},
	} {
		res := harness.Result{Plan: harness.Plan{Nodes: []harness.NodeID{"n1", "n2", "n3"}}, Faults: faults}
		if got := strings.Join(disklessRemarks(res), ""); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
