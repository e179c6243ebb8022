package realnodes

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/suite"
)

func TestALeadGetsOneTrial(t *testing.T) {
	paused := harness.FaultRecord{Fault: harness.Fault{Kind: "pause", Name: "all"}}
	paused.Evidence.Injected = time.Second
	for kind, want := range map[string]string{
		harness.LeadLostCopy:    "unique under kill=all, for a lead",
		harness.LeadShortOutage: "register+delete under pause=all, for a lead",
		harness.LeadLoggedError: "register+delete under pause=all, for a lead",
	} {
		p := newPlanner(offer(true), suite.Knobs{Rate: 1}, 0, state{})
		lead := harness.Lead{Kind: kind, At: 2 * time.Second}
		res := harness.Result{
			Faults:   []harness.FaultRecord{paused},
			Findings: []harness.Finding{{Leads: []harness.Lead{lead}}},
		}
		first := round{Knobs: suite.Knobs{Workload: "register+delete"}}
		noted := append(p.noteLeads(first, res), p.noteLeads(first, res)...)
		r := p.next(1, 0)
		long := flagsOf(r.Knobs).Get("fault-time") == "10s"
		if len(noted) != 1 || r.follows != noted[0].Name || len(p.leads.waiting) > 0 ||
			!strings.HasPrefix(r.describe(r.Workload), want) || long != (kind == harness.LeadShortOutage) {
			t.Errorf("%s: %v, then %s with %s", kind, noted, r.describe(r.Workload), r.Flags)
		}
		later := newPlanner(offer(true), suite.Knobs{}, 0, state{Planned: p.tried()})
		if len(later.noteLeads(first, res)) != 1 {
			t.Errorf("%s: the next hunt ignores it, although its trial has not ended", kind)
		}
		p.noteResult(r, harness.Result{})
		later = newPlanner(offer(true), suite.Knobs{}, 0, state{Planned: p.tried()})
		if again := len(later.noteLeads(first, res)) > 0; again == (kind == harness.LeadLoggedError) {
			t.Errorf("%s: followed up again in the next hunt: %t", kind, again)
		}
	}
}

func TestASlowRecoverySaysWhetherItEnded(t *testing.T) {
	restart := func(took time.Duration, serves bool) harness.FaultRecord {
		return harness.FaultRecord{
			Fault: harness.Fault{ID: "k1", Kind: "kill", Name: "one"},
			Evidence: harness.Evidence{
				Healed: took, Probes: []harness.Probe{{When: "after", Want: true, Got: serves}},
			},
		}
	}
	usual := restart(time.Second, true)
	for want, last := range map[string]harness.FaultRecord{
		"": restart(2*time.Second, true),
		"the nodes of k1 (kill=one) took 1m0s to serve again":    restart(time.Minute, true),
		"a node of k1 (kill=one) still did not serve after 1m0s": restart(time.Minute, false),
	} {
		res, got := harness.Result{Faults: []harness.FaultRecord{usual, usual, last}}, ""
		for _, lead := range slowRecoveries(res) {
			got += lead.Text
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestALeadWithoutATrialIsListedOnce(t *testing.T) {
	o := offer(true)
	o.Faults = []suite.FaultChoice{{Kind: "power", Names: []string{"one"}, Only: true}}
	p := newPlanner(o, suite.Knobs{}, 0, state{})
	lost := []harness.Lead{{Kind: harness.LeadLostCopy}, {Kind: harness.LeadLostCopy}}
	noted := p.noteLeads(round{}, harness.Result{Findings: []harness.Finding{{Leads: lost}}})
	if r := p.next(1, 0); len(noted) != 1 || r.follows != "" {
		t.Errorf("%v, then a trial for %q", noted, r.follows)
	}
}

func TestARestartThatMissesStartupIsALead(t *testing.T) {
	for restarting, want := range map[time.Duration]int{time.Second: 0, 12 * time.Second: 1} {
		synctest.Test(t, func(t *testing.T) {
			s, h := newFakeStore(), &Hunt{}
			h.Workloads, h.Knobs.Pace.Startup = []string{"register"}, 8*time.Second
			h.Knobs.Time, h.Knobs.Flags = time.Minute, "fault-time=2s&gap-time=30s"
			s.restarting = restarting
			r, out := s.hunt(t, h, "kill=all", 1)
			if r.Verdict != harness.Valid || len(r.Tally.Leads) != want {
				t.Fatalf("%s with the leads %v\n%s", r.Verdict, r.Tally.Leads, out)
			}
			for _, l := range r.Tally.Leads {
				if _, err := os.Stat(filepath.Join(h.Folder, l.Run, "test.json")); err != nil {
					t.Errorf("the lead's run was not kept: %v", err)
				}
			}
		})
	}
}
