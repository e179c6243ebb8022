package report

import (
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness"
)

func TestCoverageCountsVerifiedUnverifiedAndSkippedFaults(t *testing.T) {
	proven := harness.Evidence{Injected: 1, Healed: 2, Probes: []harness.Probe{{When: "before"}}}
	fault := func(id, kind, name string) harness.Fault {
		return harness.Fault{ID: id, Kind: kind, Name: name}
	}
	run := func(workload string, records ...harness.FaultRecord) harness.Result {
		res := harness.Result{Plan: harness.Plan{Workload: workload, Backend: "sim"}, Faults: records}
		for _, f := range records {
			res.Plan.Schedule = append(res.Plan.Schedule, f.Fault)
		}
		return res
	}

	a := run("cart", harness.FaultRecord{Fault: fault("f1", "kill", "one"), Evidence: proven},
		harness.FaultRecord{Fault: fault("f2", "kill", "one")})
	a.Plan.Schedule = append(a.Plan.Schedule, fault("f3", "pause", "one")) // never begun
	b := run("register", harness.FaultRecord{Fault: fault("f1", "kill", "one"), Evidence: proven})
	b.Plan.Skipped = []harness.Skip{
		{Kind: "disk", Why: "no tracer"},
		{Kind: "packet", Name: "narrow", Why: "no queue"},
	}

	other := run("register", harness.FaultRecord{
		Fault:    fault("f1", "kill", "one"),
		Evidence: proven,
	})

	other.Plan.Target, other.Plan.Terms.Model = "etcd", harness.Linearizable
	want := []CoverageRow{
		{Kind: "disk", Name: "*", Workload: "register", Backend: "sim", Skipped: 1, Why: "no tracer"},
		{Kind: "kill", Name: "one", Workload: "cart", Backend: "sim", Installed: 1, Indeterminate: 1},
		{Kind: "kill", Name: "one", Workload: "register", Backend: "sim", Installed: 1},
		{Kind: "kill", Name: "one", Workload: "register", Backend: "sim", Store: "etcd", Installed: 1},
		{Kind: "packet", Name: "narrow", Workload: "register", Backend: "sim", Skipped: 1, Why: "no queue"},
		{Kind: "pause", Name: "one", Workload: "cart", Backend: "sim", Indeterminate: 1},
	}

	got := CountFaultCoverage([]harness.Result{a, b, other})
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("coverage (-want +got):\n%s", diff)
	}

	var table strings.Builder
	if err := WriteFaultCoverage(&table, got); err != nil {
		t.Fatal(err)
	}

	last := strings.Fields(table.String()[strings.LastIndex(strings.TrimSpace(table.String()), "\n"):])
	if !reflect.DeepEqual(last, []string{"all", "3", "2", "2"}) {
		t.Errorf("the sum is %v in\n%s", last, &table)
	}
}
