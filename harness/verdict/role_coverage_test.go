package verdict

import (
	"strings"
	"testing"

	"cartwheel/harness"
)

func TestHeadlineSaysIfNoFaultReachedData(t *testing.T) {
	withRoles := harness.Layout{Roles: []harness.ServiceRole{
		{Name: "gateway", Nodes: []harness.NodeID{"gateway"}, ServesClients: true},
		{Name: "storage", Nodes: []harness.NodeID{"storage"}, HasData: true},
	}}

	for _, c := range []struct {
		layout   harness.Layout
		isolated harness.NodeID
		want     bool
	}{
		{harness.Layout{}, "n1", false},
		{harness.Layout{DataOutside: []string{"storage"}}, "n1", true},
		{withRoles, "gateway", true},
		{withRoles, "storage", false},
	} {
		fault := harness.Fault{
			Kind: "partition", Nodes: []harness.NodeID{c.isolated}, Links: []harness.Link{{From: "gateway", To: "storage"}, {From: "storage", To: "gateway"}},
		}
		verified := harness.Evidence{Injected: 1, Healed: 2, Probes: []harness.Probe{{}}}
		res := harness.Result{
			Plan:    harness.Plan{Layout: c.layout, Schedule: []harness.Fault{fault}},
			Faults:  []harness.FaultRecord{{Fault: fault, Evidence: verified}},
			Verdict: harness.Valid, Reasons: []string{"all held"},
		}

		addRoleFaultCoverage(&res)
		if got := strings.Contains(res.Reasons[0], "no fault reached"); got != c.want {
			t.Errorf("the isolation of %s in %v: got %q, want a remark: %v", c.isolated, c.layout, res.Reasons, c.want)
		}
	}
}
