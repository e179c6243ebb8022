package uptime

import (
	"testing"

	"cartwheel/harness"
)

func TestAvailabilityCountsWithinEachRole(t *testing.T) {
	type nodes = []harness.NodeID
	for name, c := range map[string]struct {
		gateways, index, storage nodes
		want                     harness.Verdict
	}{
		"one of three storage nodes": {nodes{"n1"}, nodes{"n2"}, nodes{"n3", "n4", "n5"}, harness.Invalid},
		"the other gateway":          {nodes{"n1", "n3"}, nodes{"n2"}, nodes{"n4", "n5"}, harness.Invalid},
		"the only index":             {nodes{"n1"}, nodes{"n3"}, nodes{"n2", "n4", "n5"}, harness.Valid},
		"one of two storage nodes":   {nodes{"n1"}, nodes{"n2", "n5"}, nodes{"n3", "n4"}, harness.Valid},
	} {
		plan := harness.Plan{Terms: harness.Terms{Availability: "majority"}}
		plan.Layout.Roles = []harness.ServiceRole{
			{Name: "gateway", Nodes: c.gateways, ServesClients: true},
			{Name: "index", Nodes: c.index},
			{Name: "storage", Nodes: c.storage, HasData: true},
		}
		plan.Nodes = plan.Layout.NodesOr(nil)

		got := Checker().(harness.PlanAware).WithPlan(plan).Check(t.Context(), outageUnderPause(nil))
		if got.Verdict != c.want {
			t.Errorf("an outage without %s: got %s, want %s: %s", name, got.Verdict, c.want, got.Summary)
		}
	}
}
