package verdict

import (
	"strings"
	"testing"

	"cartwheel/harness"
)

func TestDisklessRemarksNameTheKilledNodes(t *testing.T) {
	kill := func(id string, n harness.NodeID, diskless bool) harness.Op {
		f := harness.Fault{ID: id, Kind: "kill", Nodes: []harness.NodeID{n}, Diskless: diskless}
		return harness.Op{Process: harness.NemesisProcess, Kind: harness.Invoke, Fault: &f}
	}

	surviving := kill("f1", "n2", true)
	surviving.Fault.SurvivesWipe = true

	for want, h := range map[string][]harness.Op{
		"":                   {kill("f1", "n1", false), kill("f2", "n2", false)},
		"kill=rolling":       {surviving},
		"only n2 was killed": {kill("f1", "n2", true), kill("f2", "n2", true)},
	} {
		got := strings.Join(disklessRemarks(harness.Plan{Nodes: []harness.NodeID{"n1", "n2", "n3"}}, h), "")
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
