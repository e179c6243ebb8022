package verdict

import (
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
)

func TestUpgradeNeedsBothVersionsToServeAtOnce(t *testing.T) {
	p := harness.Plan{Nodes: []harness.NodeID{"n1", "n2", "n3"}}
	var faults []harness.FaultRecord
	for i, n := range p.Nodes { // down from 10 to 12, from 20 to 22, and from 30 to 32
		at := time.Duration(10 * (i + 1))
		faults = append(faults, harness.FaultRecord{
			Fault:    harness.Fault{Upgrade: true, Nodes: []harness.NodeID{n}},
			Evidence: harness.Evidence{Injected: at, Healed: at + 2, Probes: []harness.Probe{{}}},
		})
	}

	for _, tt := range []struct {
		served map[time.Duration]harness.NodeID
		want   string
	}{
		{map[time.Duration]harness.NodeID{5: "n1", 14: "n1", 15: "n2", 40: "n3"}, "2 operations"},
		{map[time.Duration]harness.NodeID{5: "n1", 40: "n3"}, "never served side by side"},
		// The versions are incompatible, so only the one with a majority serves.
		{map[time.Duration]harness.NodeID{14: "n2", 15: "n3", 24: "n1", 25: "n2"}, "never served"},
	} {
		var h []harness.Op
		for at, n := range tt.served {
			op := harness.Op{Index: len(h), Kind: harness.Invoke, F: harness.Get, Node: n, Time: at}
			done := op
			done.Index, done.Kind = len(h)+1, harness.OK
			h = append(h, op, done)
		}
		remark, doubt := mixedVersionCoverage(p, faults, batch.Of(h))
		if got := append(remark, doubt...); len(got) != 1 || !strings.Contains(got[0], tt.want) ||
			(len(doubt) > 0) != strings.Contains(tt.want, "never") {
			t.Errorf("%v: got %q and the doubts %q; want one with %q, a doubt only if it says \"never\"",
				tt.served, remark, doubt, tt.want)
		}
	}
}
