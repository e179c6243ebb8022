package verdict

import (
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/history/batch"
)

func invalidFinding(checker, kind string, ops ...int) harness.Finding {
	return harness.Finding{
		Checker: checker, Verdict: harness.Invalid, Counts: map[string]int{kind: 1},
		Anomalies: []harness.Anomaly{{Kind: kind, Ops: ops, Story: []string{"Wrong."}}},
	}
}

func TestFailedFaultExcusesOnlyWhatItMayHaveCaused(t *testing.T) {
	const before, afterOnIt, afterElsewhere = 1, 3, 5 // lines
	h := batch.Of(checkertest.History(t, `0 get x at=1s node=n1 ok
		0 get x at=6s node=n1 ok
		0 get x at=7s node=n2 ok`))
	failed := harness.FaultRecord{
		Fault:    harness.Fault{ID: "f1", Kind: "power", Nodes: []harness.NodeID{"n1"}},
		Evidence: harness.Evidence{FailedAt: 5 * time.Second},
	}

	for name, c := range map[string]struct {
		found harness.Finding
		want  harness.Verdict
	}{
		"an earlier crash":         {invalidFinding(crash.Name, crash.Crash, before), harness.Invalid},
		"a later crash":            {invalidFinding(crash.Name, crash.Crash, afterOnIt), harness.Unknown},
		"a crash of another node":  {invalidFinding(crash.Name, crash.Crash, afterElsewhere), harness.Invalid},
		"an earlier stale read":    {invalidFinding("recency", "stale-read", before), harness.Invalid},
		"a loss on any other node": {invalidFinding("lasting", "lost-write", before, afterElsewhere), harness.Unknown},
	} {
		res := harness.Result{Faults: []harness.FaultRecord{failed}, Findings: []harness.Finding{c.found}}
		if excuseBreakages(res.Findings, breakagesOf(res, nil), h); res.Findings[0].Verdict != c.want {
			t.Errorf("%s: got %s, want %s", name, res.Findings[0].Verdict, c.want)
		}
	}
}

func TestRemovalExcusesWhatWasNotProvedBeforeIt(t *testing.T) {
	const before, after = 1, 3 // lines
	h := batch.Of(checkertest.History(t, `0 get x at=1s node=n1 ok
		0 get x at=6s node=n2 ok`))

	for name, c := range map[string]struct {
		found harness.Finding
		want  harness.Verdict
	}{
		"an earlier stale read": {invalidFinding("recency", "stale-read", before), harness.Invalid},
		"a later stale read":    {invalidFinding("recency", "stale-read", before, after), harness.Unknown},
		"a lost write":          {invalidFinding("lasting", "lost-write", before), harness.Unknown},
		"an outage":             {invalidFinding("availability", "unavailable"), harness.Unknown},
		"a presumed loss": {
			harness.Finding{Verdict: harness.Unknown, Presumed: new(invalidFinding("lasting", "lost-write", after))},
			harness.Unknown,
		},
	} {
		res := harness.Result{Findings: []harness.Finding{c.found}}
		removal := crash.IncidentLines("n3", crash.Incident{Type: crash.Removal, At: 5 * time.Second})
		excuseBreakages(res.Findings, breakagesOf(res, removal), h)
		if got := Presume(res).Findings[0].Verdict; got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestLossOfAllCopiesExcusesLostWrites(t *testing.T) {
	for name, c := range map[string]struct {
		killed []harness.NodeID
		copies int
		kind   string
		want   harness.Verdict
	}{
		"one of three":  {[]harness.NodeID{"n1"}, 3, "lost-write", harness.Invalid},
		"the only copy": {[]harness.NodeID{"n1"}, 1, "lost-write", harness.Unknown},
		"two nodes":     {[]harness.NodeID{"n1", "n2"}, 0, "lost-write", harness.Unknown},
		"a phantom":     {[]harness.NodeID{"n1", "n2"}, 0, "phantom", harness.Invalid},
	} {
		res := harness.Result{
			Plan:     harness.Plan{Nodes: []harness.NodeID{"n1", "n2", "n3"}},
			Findings: []harness.Finding{invalidFinding("lasting", c.kind)},
		}
		res.Plan.Terms.Replication.N = c.copies
		kill := []harness.Op{
			{Process: harness.NemesisProcess, Fault: &harness.Fault{Kind: "kill", Nodes: c.killed, Diskless: true}},
		}
		if excuseBreakages(res.Findings, breakagesOf(res, kill), batch.Of(nil)); res.Findings[0].Verdict != c.want {
			t.Errorf("%s: got %s, want %s", name, res.Findings[0].Verdict, c.want)
		}
	}
}

func TestAnnouncedViolationStandsOnlyIfItPrecedesAFailedFault(t *testing.T) {
	h := batch.Of(checkertest.History(t, `0 get x at=1s node=n1 ok
		0 get x at=6s node=n1 ok`))
	for line, want := range map[int]harness.Verdict{1: harness.Invalid, 3: harness.Unknown} {
		a := Assessment{
			Faults:   []harness.FaultRecord{{Evidence: harness.Evidence{FailedAt: 5 * time.Second}}},
			Findings: []harness.Finding{{Checker: "recency", Verdict: harness.Unknown}},
		}
		a.breakages = breakagesOf(a.Result, nil)

		if a.KeepAnnounced([]harness.Finding{invalidFinding("recency", "stale-read", line)}, h); a.Decide().Verdict != want {
			t.Errorf("line %d: got %s, want %s", line, a.Decide().Verdict, want)
		}
	}
}
