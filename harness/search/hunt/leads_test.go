package hunt

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/hunt/result"
)

func TestLeadGetsOneTrial(t *testing.T) {
	paused := harness.FaultRecord{Fault: harness.Fault{Kind: "pause", Name: "all"}}
	paused.Evidence.Injected = time.Second
	for kind, want := range map[string]string{
		harness.LeadShortOutage: "register+delete under pause=all, to follow up an observation",
		harness.LeadLoggedError: "register+delete under pause=all, to follow up an observation",
	} {
		p := newTestPlanner(testOffer(true), engine.Test{Rate: 1}, 0, persistentState{})
		lead := harness.Lead{Kind: kind, At: 2 * time.Second}
		res := harness.Result{
			Faults:   []harness.FaultRecord{paused},
			Findings: []harness.Finding{{Leads: []harness.Lead{lead}}},
		}
		noted := append(p.withLeadsOf(res), p.withLeadsOf(res)...)
		for range 12 {
			p.passSeed()
		}

		all := p.roundsFor(forLead)
		if len(noted) != 1 || len(all) != 1 {
			t.Fatalf("%s: %v, then %+v; want one lead and one follow-up", kind, noted, all)
		}
		if r := all[0]; r.About != noted[0].Name || !strings.HasPrefix(r.describe(r.Workload), want) ||
			(r.FaultTime == 10*time.Second) != (kind == harness.LeadShortOutage) {
			t.Errorf("%s: %+v, want a follow-up that begins with %q", kind, r, want)
		}

		later := newTestPlanner(testOffer(true), engine.Test{}, 0, persistentState{Planned: p.tried})
		if again := len(later.withLeadsOf(res)) > 0; again == (kind == harness.LeadLoggedError) {
			t.Errorf("%s: followed up again in the next hunt: %t; want %t", kind, again, !again)
		}
	}
}

func TestFailedRunKeepsOnlyItsRecurringErrors(t *testing.T) {
	res := harness.Result{Verdict: harness.Invalid, Findings: []harness.Finding{{Leads: []harness.Lead{
		{Kind: harness.LeadLoggedError, Site: "a"}, {Kind: harness.LeadRecurringError, Site: "b"},
	}}}}

	got := newTestPlanner(testOffer(true), engine.Test{}, 0, persistentState{}).withLeadsOf(res)
	if len(got) != 1 || got[0].Name != "recurring-error b" {
		t.Errorf("got the leads %+v, want only the recurring error", got)
	}
}

// withLeadsOf adds a run to the log, and returns its new leads.
func (p *planner) withLeadsOf(res harness.Result) []result.Lead {
	e := logEntry{Summary: new(result.RunSummary)}
	e.Round.Workload = "register+delete"
	p.recordLeads(&e, res)
	p.applyEntry(e)
	return e.Summary.Record.Leads
}

func TestSlowRecoverySaysWhetherItEnded(t *testing.T) {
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
		for _, lead := range slowRecoveryLeads(res) {
			got += lead.Text
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestLeadWithoutATrialIsListedOnce(t *testing.T) {
	o := testOffer(true)
	o.Faults = []launch.FaultChoice{{Kind: "power", Names: []string{"one"}, NeedsNames: true}}
	p := newTestPlanner(o, engine.Test{}, 0, persistentState{})
	logged := []harness.Lead{{Kind: harness.LeadLoggedError}, {Kind: harness.LeadLoggedError}}
	noted := p.withLeadsOf(harness.Result{Findings: []harness.Finding{{Leads: logged}}})
	p.passSeed()
	if r := p.passSeed(); len(noted) != 1 || r.About != "" {
		t.Errorf("%v, then a trial for %q; want one lead, and no trial", noted, r.About)
	}
}

func TestRestartThatMissesStartupIsALead(t *testing.T) {
	for restarting, want := range map[time.Duration]int{time.Second: 0, 12 * time.Second: 1} {
		synctest.Test(t, func(t *testing.T) {
			s, h := withALead("")
			s.restarting = restarting
			r, out := s.hunt(t, h, "kill=all", 1)
			if r.Verdict != harness.Valid || len(r.Tally.Leads) != want {
				t.Fatalf("%s with the leads %v, want valid with %d\n%s", r.Verdict, r.Tally.Leads, want, out)
			}
			for _, l := range r.Tally.Leads {
				if _, err := os.Stat(filepath.Join(h.Folder, l.Run, "test.json")); err != nil {
					t.Errorf("the lead's run was not kept: %v", err)
				}
			}
		})
	}
}

// withALead returns a store whose slow restarts are a lead, and a hunt of it.
func withALead(stateFile string) (*fakeStore, *Hunt) {
	s, h := newFakeStore(), &Hunt{StateFile: stateFile}
	h.Workloads, h.Job.TimeLimits.Startup = []string{"register"}, 8*time.Second
	h.Job.Time, h.Job.FaultTime, h.Job.GapTime = time.Minute, 2*time.Second, 30*time.Second
	s.restarting = 12 * time.Second
	return s, h
}

func TestOpenLeadReachesTheNextNight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "state.json")
		s, h := withALead(file)
		s.hunt(t, h, "kill=all", 1)
		_, h = withALead(file)
		r, out := newFakeStore().hunt(t, h, "kill=all", 2)
		state, _ := readState(file, "fake")
		if l := r.Tally.Leads; len(l) != 1 || l[0].Outcome != "seed 1 showed no violation" || len(state.Leads) > 0 {
			t.Errorf("got %+v, and %+v in the state; want one lead without a violation, and none in the state\n%s",
				l, state.Leads, out)
		}
	})
}
