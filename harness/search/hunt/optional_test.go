package hunt

import (
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/hunt/result"
)

func TestHuntLeavesOutValuesThatCannotExpireWithinARound(t *testing.T) {
	for _, c := range []struct {
		named      string
		rest, load time.Duration
		kept       bool
	}{
		{"all", 6 * time.Second, 0, true},
		{"all", 12 * time.Minute, 0, false},
		{"all", 12 * time.Minute, 12 * time.Minute, true},
		{"ttl", 12 * time.Minute, 0, true},
	} {
		h := &Hunt{offer: launch.Offer{
			Workloads: []string{"register", "ttl"}, Traits: map[string]launch.Traits{"ttl": {KeyIdleTime: c.rest}},
		}}
		h.Workloads = []string{c.named}
		h.Job.Time = c.load
		h.dropTTLWorkloadIfSlow()
		said := strings.Contains(strings.Join(h.offer.Skipped, ""), "--workload ttl --time 12m")
		if slices.Contains(h.offer.Workloads, "ttl") != c.kept || said == c.kept {
			t.Errorf("%+v: got %q, and left out %q; want ttl kept: %t, and otherwise advice on how to run it",
				c, h.offer.Workloads, h.offer.Skipped, c.kept)
		}
	}
}

// withFailedCalls returns the unchecked claims of a run in which all calls of a workload failed.
func withFailedCalls(workload string, res harness.Result, earlier persistentState) []harness.ClaimResult {
	h := &Hunt{offer: launch.Offer{Workloads: []string{"register", workload}}}
	h.planner, h.Progressf = newTestPlanner(h.offer, engine.Test{}, 0, earlier), func(string, ...any) {}
	res.Stats.OK = 1
	observer := newHistoryObserver(round{})
	observer.calls[workload] = callOutcomes{}

	var e logEntry
	h.recordFunctionSupport(&e, &attempt{Result: res, observer: observer})
	return h.claimsOfSkippedWorkloads(e, res.Plan.Terms)
}

func TestWorkloadWhoseCallsAllFailIsNotDroppedInSilence(t *testing.T) {
	for _, c := range []struct {
		workload string
		before   int
		terms    harness.Terms
		missed   bool
	}{
		{"scan", 0, harness.Terms{}, false},
		{"scan", 3, harness.Terms{}, true},
		{"scan", 0, harness.Terms{Listings: harness.Listings{Ordered: true}}, true},
		{"fields", 0, harness.Terms{}, false},
		{"fields", 0, harness.Terms{MergesFields: true}, true},
	} {
		row, res := result.WorkloadRowName(c.workload), harness.Result{Plan: harness.Plan{Terms: c.terms}}
		got := withFailedCalls(c.workload, res, persistentState{Tried: map[string]int{row: c.before}})
		if len(got) != 1 || got[0].Name != row || got[0].Missed() != c.missed {
			t.Errorf("%+v: got %+v, want %s with Missed() = %t", c, got, row, c.missed)
		}
	}
}

func TestCallsThatFailOnCrashedNodesLeaveNoWorkloadOut(t *testing.T) {
	for checker, want := range map[string]int{"crashes": 0, "availability": 1} {
		res := harness.Result{Findings: []harness.Finding{{Checker: checker, Verdict: harness.Invalid}}}
		if got := withFailedCalls("scan", res, persistentState{}); len(got) != want {
			t.Errorf("beside %s: got %+v; want %d entries", checker, got, want)
		}
	}
}

func TestHuntMissesClaimsWhoseFunctionsTheClientLacks(t *testing.T) {
	terms := harness.Terms{
		Listings: harness.Listings{Ordered: true}, TTLGranularity: time.Second, MergesFields: true,
		AtomicConditions: true,
	}
	for workload, want := range map[string]int{"all": 4, "register": 0} {
		h := &Hunt{planner: new(planner)}
		h.Workloads = []string{workload}
		if got := h.claimsOfSkippedWorkloads(logEntry{}, terms); len(got) != want {
			t.Errorf("--workload %s: got %+v; want %d entries", workload, got, want)
		}
	}
}
