package result

import (
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/verdict/failure"
)

func TestGridPassesOnlyWhatWasChecked(t *testing.T) {
	verified := harness.Evidence{Injected: 1, Healed: 2, Probes: []harness.Probe{{}}}
	lost := harness.Anomaly{Kind: "lost-write", Near: []string{"f1"}}
	res := harness.Result{
		Verdict: harness.Invalid, Plan: harness.Plan{Workload: "set+ttl+unique"},
		Faults: []harness.FaultRecord{
			{Fault: harness.Fault{ID: "f1", Kind: "kill"}, Evidence: verified},
			{Fault: harness.Fault{ID: "f2", Kind: "pause"}, Evidence: verified},
			{Fault: harness.Fault{ID: "f3", Kind: "clock"}},
		},
		Findings: []harness.Finding{
			{Checker: "set lasting", Workload: "set", Verdict: harness.Valid},
			{Checker: "ttl expiry", Verdict: harness.Valid, Unchecked: true},
			{Checker: "unique lasting", Workload: "unique", Verdict: harness.Invalid, Anomalies: []harness.Anomaly{lost, lost}},
			{Checker: "crashes", Verdict: harness.Valid},
		},
	}

	var all, controls Record
	all.AddGrid(res, new(failure.Triage).Classify(failure.InstancesInRun(res, nil)))
	for _, verdict := range []harness.Verdict{harness.Valid, harness.Unknown} {
		controls.AddGrid(harness.Result{
			Verdict: verdict, Plan: harness.Plan{Workload: "set"},
			Findings: []harness.Finding{{Checker: "lasting", Verdict: harness.Valid}},
		}, nil)
	}

	all.Add(controls)
	all.Grid.renameFailures(map[string]string{"lost-write under kill": "renamed"})
	pass, open := Cell{Runs: 1, Passed: 1}, Cell{Runs: 1}
	want := Grid{
		"set":           {"kill": pass, "pause": pass, NoFaultsColumn: {Runs: 2, Passed: 1}},
		"ttl":           {"kill": open, "pause": open},
		"unique":        {"kill": {Runs: 1, Failed: 1, Failures: []string{"renamed"}}, "pause": open},
		WholeClusterRow: {"kill": pass, "pause": pass, NoFaultsColumn: {Runs: 2}},
	}
	if diff := cmp.Diff(want, all.Grid); diff != "" {
		t.Errorf("grid (-want +got):\n%s", diff)
	}
}

func TestPowerLossAtACrashPointFillsBothColumns(t *testing.T) {
	got := gridColumnsFor(harness.Result{
		Findings: []harness.Finding{{}},
		Faults: []harness.FaultRecord{{
			Fault:    harness.Fault{Kind: "crash", Name: "power-all"},
			Evidence: harness.Evidence{Injected: 1, Healed: 2, Probes: []harness.Probe{{}}},
		}},
	})
	if !reflect.DeepEqual(got, []string{"crash", "power"}) {
		t.Errorf("got %q, want crash and power", got)
	}
}

func TestJoinedGroupsKeepARegressionAndTheFirstExample(t *testing.T) {
	var groups []Group
	for i, answer := range []Answer{Undecided, Regression, InBaseline} {
		mergeIntoGroups(&groups, Group{
			Name: "a under kill", Count: i, First: Example{Seed: uint64(i)},
			Comparison: Comparison{Answer: answer},
		})
	}
	if g := groups[0]; g.Comparison.Answer != Regression || g.First.Seed != 1 || g.Count != 3 {
		t.Errorf("got %+v, want a regression of 3 runs that begins with seed 1", groups)
	}
}

func TestGridDoesNotPassAWorkloadWhoseOwnFunctionAlwaysFailed(t *testing.T) {
	var r Record
	r.AddGrid(harness.Result{
		Verdict: harness.Valid, Plan: harness.Plan{Workload: "cas-register+unique"}, NeverSucceeded: []string{"cas"},
		Findings: []harness.Finding{
			{Checker: "cas-register lasting", Workload: "cas-register", Verdict: harness.Valid},
			{Checker: "unique lasting", Workload: "unique", Verdict: harness.Valid},
		},
	}, nil)

	if r.Grid["cas-register"][NoFaultsColumn].Passed != 0 || r.Grid["unique"][NoFaultsColumn].Passed != 1 {
		t.Errorf("got %+v, want only unique to pass", r.Grid)
	}
}

func TestGridCountsSuspiciousRuns(t *testing.T) {
	var r Record
	for _, kind := range []harness.DoubtKind{doubt.StillConverging, doubt.Overloaded} {
		r.AddGrid(harness.Result{
			Verdict: harness.Unknown, Plan: harness.Plan{Workload: "set"}, AllDoubts: []harness.Doubt{{Kind: kind}},
			Findings: []harness.Finding{{Checker: "lasting", Verdict: harness.Valid}},
		}, nil)
	}

	if diff := cmp.Diff(Cell{Runs: 2, Suspicious: 1}, r.Grid["set"][NoFaultsColumn]); diff != "" {
		t.Errorf("cell (-want +got):\n%s", diff)
	}
}
