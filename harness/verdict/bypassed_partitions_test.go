package verdict

import (
	"fmt"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
)

func TestPartitionsMustDropPackets(t *testing.T) {
	cut := func(from harness.NodeID, dropped uint64) harness.FaultRecord {
		return harness.FaultRecord{
			Fault:    harness.Fault{Kind: "partition", Links: []harness.Link{{From: from, To: "n2"}}},
			Evidence: harness.Evidence{Injected: 1, Healed: 2, Probes: []harness.Probe{{}}, Dropped: dropped},
		}
	}

	type faults = []harness.FaultRecord
	for _, tt := range []struct {
		name   string
		faults faults
		failed int
		want   string
	}{
		{"no partition", nil, 0, ""},
		{"one of two is idle", faults{cut("n1", 0), cut("n3", 7)}, 0, ""},
		{"all are idle", faults{cut("n1", 0), cut("n3", 0)}, 3, "between nodes"},
		{"only clients are affected", faults{cut("n1", 0), cut(harness.Clients, 7)}, 3, "between nodes"},
		{"client packets", faults{cut(harness.Clients, 7)}, 0, ""},
		{"client connection attempts", faults{cut(harness.Clients, 0)}, 3, ""},
		{"clients bypass the rules", faults{cut(harness.Clients, 0)}, 0, "of a client"},
	} {
		res := harness.Result{Faults: tt.faults, Stats: harness.Stats{OK: 9, Info: tt.failed}}
		for i := range res.Faults {
			res.Faults[i].Fault.ID = fmt.Sprint("f", i)
			res.Plan.Schedule = append(res.Plan.Schedule, res.Faults[i].Fault)
		}
		got := strings.Join(bypassedPartitionDoubts(res), "; ")
		if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestFailedCleanUpIsTheFirstReason(t *testing.T) {
	const why = "the cluster was not cleaned up: n1 is down"
	for verdict, want := range map[harness.Verdict]harness.Verdict{
		harness.Valid: harness.Unknown, harness.Invalid: harness.Invalid,
	} {
		a := Assessment{Findings: []harness.Finding{{Verdict: verdict, Summary: "checked"}}}
		a.AddTrouble(doubt.NotCleanedUp, why)
		res := a.Decide()
		if res.Verdict != want || res.Reasons[0] != why ||
			verdict == harness.Invalid && !strings.HasSuffix(res.Reasons[1], "checked") {
			t.Errorf("%s: got %s, %q; want %s, %q", verdict, res.Verdict, res.Reasons, want, why)
		}
	}
}
