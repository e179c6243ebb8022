package realnodes

import (
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/search/hunt"
)

func TestAWorkloadWhoseCallsAllFailIsNotDroppedInSilence(t *testing.T) {
	for _, c := range []struct {
		before int
		listed harness.Listings
		missed bool
	}{
		{0, harness.Listings{}, false},
		{3, harness.Listings{}, true},
		{0, harness.Listings{Ordered: true}, true},
	} {
		h := &Hunt{planner: new(planner), earlier: state{Tried: map[string]int{hunt.WorkloadRow("scan"): c.before}}}
		h.Say = func(string, ...any) {}
		h.planner.offer.Workloads = []string{"register", "scan"}
		res := harness.Result{Stats: harness.Stats{OK: 1}}
		res.Plan.Terms.Listings = c.listed
		h.dropUnsupported(round{}, res, &observer{scans: map[string]bool{"scan": false}})
		got := h.missedWorkloads(harness.Terms{})
		if len(got) != 1 || got[0].Name != "workload scan" || got[0].Missed() != c.missed {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestAHuntMissesClaimsWhoseFunctionsTheClientLacks(t *testing.T) {
	terms := harness.Terms{Listings: harness.Listings{Ordered: true}, TTLGranularity: time.Second}
	for workload, want := range map[string]int{"all": 2, "register": 0} {
		h := new(Hunt)
		h.Workloads = []string{workload}
		if got := h.missedWorkloads(terms); len(got) != want {
			t.Errorf("--workload %s: got %+v", workload, got)
		}
	}
}
