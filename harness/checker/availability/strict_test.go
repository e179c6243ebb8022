package availability

import (
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
)

func TestStrictRequestMustSucceedWithEnoughOwners(t *testing.T) {
	nodes := []harness.NodeID{"n1", "n2", "n3", "n4", "n5"}
	oneDead := harness.Fault{Kind: "kill", Nodes: nodes[2:3]}
	ownerAlone := harness.Fault{Kind: "partition", Links: []harness.Link{
		{From: "n1", To: "n2"}, {From: "n1", To: "n3"},
	}}
	for _, c := range []struct {
		why    string
		fault  harness.Fault
		f      string
		r, w   int
		repair string
		want   bool
	}{
		{"two owners are left", oneDead, harness.Put, 2, 2, "", true},
		{"a fallback node does not count", oneDead, harness.Put, 2, 3, "", false},
		{"W does not affect a read", oneDead, harness.Get, 2, 3, "blocking", true},
		{"one owner answers", oneDead, harness.Get, 1, 1, "", true},
		{"with R=1 all must be repaired", oneDead, harness.Get, 1, 1, "blocking", false},
		{"n1 may coordinate", ownerAlone, harness.Put, 2, 2, "", false},
		{"a read is not forwarded", ownerAlone, harness.Get, 2, 2, "", true},
	} {
		m := availabilityModel{owners: map[string][]harness.NodeID{"k": nodes[:3]}}
		m.plan.Read = harness.ReadOptions{R: c.r, Strict: true, Repair: c.repair}
		m.plan.Write = harness.WriteOptions{W: c.w, Strict: true}
		at := timeline.ReachUnder(nodes, []harness.Fault{c.fault})
		if got := m.mustServe(harness.Op{F: c.f, Key: "k", Node: "n4"}, at); got != c.want {
			t.Errorf("%s: mustServe is %v; want %v", c.why, got, c.want)
		}
	}
}
