package failure

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness"
)

func severeNames(measurements []Measurement) (names []string) {
	for _, m := range measurements {
		if m.Severe {
			names = append(names, m.Name())
		}
	}
	return names
}

func TestCallCounterCountsOnlyCallsThatShouldSucceed(t *testing.T) {
	nodes := []harness.NodeID{"n1", "n2", "n3"}
	const faultStart, faultStop = 10 * time.Second, 20 * time.Second
	isDuring := func(op harness.Op) bool { return faultStart <= op.Time && op.Time < faultStop }

	for name, c := range map[string]struct {
		killed    int
		errorText string
		fails     func(harness.Op) bool
		want      []string
	}{
		"the killed node":   {1, "down", func(op harness.Op) bool { return isDuring(op) && op.Node == "n1" }, nil},
		"a killed majority": {2, "down", isDuring, nil},
		"the other nodes":   {1, "down", isDuring, []string{"frequent-errors (cas during a fault) under kill in w"}},
		"a short recovery": {
			1, "down", func(op harness.Op) bool { return faultStop <= op.Time && op.Time < faultStop+2*time.Second },
			nil,
		},
		"no recovery": {
			1, "down", func(op harness.Op) bool { return faultStop <= op.Time },
			[]string{"frequent-errors (cas after a fault) under kill in w"},
		},
		"a few errors":    {1, "down", func(op harness.Op) bool { return op.Index%50 == 0 }, nil},
		"many mismatches": {1, "", func(op harness.Op) bool { return op.Index%5 != 0 }, nil},
		"only mismatches": {
			1, "", func(harness.Op) bool { return true }, []string{"frequent-errors in cas without faults in w"},
		},
	} {
		counter := newCallCounter(harness.Result{Plan: harness.Plan{Nodes: nodes, Workload: "w"}})
		fault := &harness.Fault{ID: "f1", Kind: "kill", Nodes: nodes[:c.killed]}

		for i := range 300 {
			op := harness.Op{Index: i, Time: time.Duration(i) * time.Second / 10, F: harness.CAS, Node: nodes[i%3]}
			if action := map[time.Duration]string{faultStart: "inject", faultStop: "heal"}[op.Time]; action != "" {
				counter.add(harness.Op{Time: op.Time, Kind: harness.OK, Action: action, Fault: fault})
			}

			fails := c.fails(op)
			for _, op.Action = range []string{harness.PutIfAbsent, ""} { // the first always succeeds
				op.Kind = harness.Invoke
				counter.add(op)

				op.Kind = harness.OK
				if fails && op.Action == "" {
					op.Kind, op.Error = harness.Fail, c.errorText
				}
				counter.add(op)
			}
		}

		if diff := cmp.Diff(c.want, severeNames(counter.measurements())); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestViolationDoesNotHideUndecidedCheck(t *testing.T) {
	res := harness.Result{
		Plan: harness.Plan{Workload: "register+unique"}, Verdict: harness.Invalid,
		Findings: []harness.Finding{
			{Checker: "register first", Workload: "register", Verdict: harness.Invalid},
			{Checker: "unique second", Workload: "unique", Verdict: harness.Unknown},
			{Checker: "unique third", Workload: "unique", Verdict: harness.Valid},
		},
	}

	want := []string{"undecided-check in second without faults in unique"}
	if diff := cmp.Diff(want, severeNames(measureUndecidedChecks(res))); diff != "" {
		t.Errorf("degradations (-want +got):\n%s", diff)
	}
}

func TestTimeoutsCountUnlessNodeHangsForGood(t *testing.T) {
	for last, want := range map[harness.Kind][]string{
		harness.OK: {"frequent-errors in put without faults in w"}, harness.Info: nil,
	} {
		counter := newCallCounter(harness.Result{
			Plan:     harness.Plan{Nodes: []harness.NodeID{"n1"}, Workload: "w"},
			Findings: []harness.Finding{{Checker: "liveness", Verdict: harness.Unknown}},
		})

		op := harness.Op{F: harness.Put, Node: "n1", Error: "timeout"}
		for _, outcome := range []harness.Kind{harness.OK, harness.Info, harness.Info, last} {
			op.Kind = harness.Invoke
			counter.add(op)
			op.Kind, op.Time = outcome, op.Time+3*time.Second
			counter.add(op)
		}

		if diff := cmp.Diff(want, severeNames(counter.measurements())); diff != "" {
			t.Errorf("if the last put is %s (-want +got):\n%s", last, diff)
		}
	}
}

func TestCallCounterIgnoresErrorsOfCrashThatIsRecordedLate(t *testing.T) {
	nodes := []harness.NodeID{"n1", "n2", "n3"}
	const crashedAt, recordedAt = 4 * time.Second, 6 * time.Second

	for failsBefore, want := range map[bool][]string{false: nil, true: {"frequent-errors in put without faults in w"}} {
		counter := newCallCounter(harness.Result{Plan: harness.Plan{Nodes: nodes, Workload: "w"}})
		for i := range 60 {
			op := harness.Op{Time: recordedAt * time.Duration(i) / 60, F: harness.Put, Node: nodes[i%3]}
			op.Kind = harness.Invoke
			counter.add(op)

			op.Kind = harness.OK
			if op.Time >= crashedAt || failsBefore && i%2 == 0 {
				op.Kind, op.Error = harness.Fail, "no quorum"
			}
			counter.add(op)
		}

		crash := &harness.Fault{ID: "r1", Kind: "kill", Name: harness.OwnCrash, Nodes: nodes[:1]}
		counter.add(harness.Op{Time: recordedAt, Kind: harness.Invoke, Action: "inject", Fault: crash})

		if diff := cmp.Diff(want, severeNames(counter.measurements())); diff != "" {
			t.Errorf("errors before the crash: %t (-want +got):\n%s", failsBefore, diff)
		}
	}
}
