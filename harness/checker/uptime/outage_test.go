package uptime

import (
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

func TestFailuresFarIntoAFaultAreALeadEvenIfTheLastRequestSucceeds(t *testing.T) {
	c := availabilityCheck{reliable: map[string]bool{"write": true}}
	paused := steadyPeriod{timeline.SteadyPeriod{To: 10 * time.Second, Faults: make(timeline.Faults, 1)}}
	for recovered, want := range map[time.Duration]int{3 * time.Second: 0, 9 * time.Second: 1} {
		var puts []harness.Op
		for at := time.Duration(0); at < paused.To; at += time.Second {
			put := harness.Op{F: harness.Put, Node: "n1", Time: at, Kind: harness.OK}
			if at < recovered {
				put.Kind, put.Error = harness.Info, "timeout"
			}
			puts = append(puts, harness.Op{F: harness.Put, Node: "n1", Time: at, Kind: harness.Invoke}, put)
		}
		if got := c.lateFailureLeads(paused, batch.Of(puts).Requests()); len(got) != want {
			t.Errorf("recovered after %v: got %v; want %d failures", recovered, got, want)
		}
	}
}

func TestRunWithoutFaultsCanViolateTheClaimButNotConfirmIt(t *testing.T) {
	plan := harness.Plan{Nodes: []harness.NodeID{"n1", "n2"}}
	plan.Terms.Availability, plan.Terms.TimeLimits.Notice = "live", 2*time.Second

	for outcome, want := range map[harness.Kind]harness.ClaimOutcome{
		harness.OK: harness.ClaimNotChecked, harness.Fail: harness.ClaimViolated,
	} {
		var h []harness.Op
		for at := time.Duration(0); at < 20*time.Second; at += 100 * time.Millisecond {
			put := harness.Op{Index: len(h), Kind: harness.Invoke, F: harness.Put, Key: "k", Node: "n1", Time: at}
			done := put
			done.Index, done.Kind = put.Index+1, harness.OK
			if at > 4*time.Second && outcome == harness.Fail {
				done.Kind, done.Error = outcome, "no quorum"
			}
			h = append(h, put, done)
		}

		f := Checker().(harness.PlanAware).WithPlan(plan).Check(t.Context(), h)
		if got := f.Claims[0]; got.Outcome != want || got.Undecided {
			t.Errorf("puts end with %s: got %+v, want %s", outcome, got, want)
		}
	}
}
