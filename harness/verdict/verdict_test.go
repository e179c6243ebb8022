package verdict

import (
	"context"
	"reflect"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/history/batch"
)

func TestHeadlineStatesGuaranteeViolationAndSize(t *testing.T) {
	lost := harness.Finding{
		Checker: "lost-writes", Verdict: harness.Invalid, Summary: "2 lost-write in 9 writes",
		Counts: map[string]int{"lost-write": 2}, Figures: map[string]float64{"acknowledged": 9},
		Properties: []string{"no lost writes"},
	}

	terms := harness.Terms{Model: "eventual", Guarantee: "eventual consistency", Version: "0.7"}
	for want, p := range map[string]harness.Plan{
		`the history violated "no lost writes"`:         {},
		`the reference store violated "no lost writes"`: {Target: "cartwheel"},
		"olric 0.7 violated eventual consistency":       {Target: "olric", Terms: terms},
	} {
		got := violationReasons(harness.Result{Plan: p, Findings: []harness.Finding{lost}})
		if want += ": 2 of 9 acknowledged writes were lost"; got[0] != want {
			t.Errorf("got %q, want %q", got[0], want)
		}
	}

	got := violationReasons(harness.Result{Findings: []harness.Finding{{
		Checker: "liveness", Verdict: harness.Invalid, Summary: "n1 is down (raise --settle)",
	}}})
	want := []string{"the history violated liveness: n1 is down", "raise --settle"}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestHeadlineOfAMixedRunNamesTheWorkloadOfItsCount(t *testing.T) {
	res := harness.Result{Plan: harness.Plan{
		Target: "olric", Workload: "register+unique", Terms: harness.Terms{Guarantee: "eventual consistency"},
	}}
	for workload := range strings.SplitSeq(res.Plan.Workload, "+") {
		res.Findings = append(res.Findings, harness.Finding{
			Checker: workload + " lost-writes", Workload: workload, Verdict: harness.Invalid,
			Summary: "2 of 9 writes were lost", Properties: []string{"no lost writes"},
		})
	}

	want := []string{
		"olric violated eventual consistency: in register, 2 of 9 writes were lost",
		`"no lost writes in unique": 2 of 9 writes were lost`,
	}
	if got := violationReasons(res); !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnomaliesNameTheActiveFaults(t *testing.T) {
	var h []harness.Op
	for i, at := range []time.Duration{1, 2, 9, 11, 25, 26, 40, 41} {
		kind := []harness.Kind{harness.Invoke, harness.OK}[i%2]
		h = append(h, harness.Op{Index: i, Time: at, Kind: kind, F: harness.Get})
	}

	fault := func(id string, injected, healed time.Duration) harness.FaultRecord {
		return harness.FaultRecord{
			Fault: harness.Fault{ID: id}, Evidence: harness.Evidence{Injected: injected, Healed: healed},
		}
	}

	anomalies := []harness.Anomaly{{Ops: []int{0, 5}}, {Ops: []int{2}}, {Ops: []int{3, 6}}, {}}
	attachFaultsToAnomalies(harness.Result{
		Findings: []harness.Finding{{Anomalies: anomalies}},
		Faults:   []harness.FaultRecord{fault("f1", 10, 20), fault("f2", 30, 0), fault("f3", 0, 0)},
	}, h)

	for i, want := range [][]string{{}, {"f1"}, {"f1", "f2"}, nil} {
		if got := anomalies[i].Faults; !reflect.DeepEqual(got, want) {
			t.Errorf("operations %v: got %#v, want %#v", anomalies[i].Ops, got, want)
		}
	}
}

func TestValueOfAnotherKeyGivesTheHeadline(t *testing.T) {
	reports := func(name string, a harness.Anomaly) harness.Checker {
		return batch.NewChecker(name, func(context.Context, *batch.History) harness.Finding {
			return harness.Finding{Checker: name, Verdict: harness.Invalid, Anomalies: []harness.Anomaly{a}}
		})
	}
	checkers := []harness.Checker{
		reports("lasting", harness.Anomaly{Kind: "lost-write", Key: "x"}),
		reports("sanity", harness.Anomaly{
			Kind: "phantom", Key: "x", Element: "b", Ops: []int{2, 3}, Story: []string{"s"},
		}),
	}

	for key, want := range map[string]string{"y": "sanity", "x": "lasting"} {
		h := batch.Of(checkertest.History(t, "0 put "+key+" b ok\n1 get x ok sees=b"))
		res := CheckModel(t.Context(), "register", checkers, true, h, time.Minute)
		if got := res.Findings[0].Checker; got != want || len(res.Findings) != 2 {
			t.Errorf("b was written to %s: got %s first of %d findings, want %s of 2", key, got, len(res.Findings), want)
		}
	}
}

func TestHeadlineOfAValidRunNamesItsStore(t *testing.T) {
	for want, p := range map[string]harness.Plan{
		"found nothing wrong with the reference store in": {Target: "cartwheel"},
		"found nothing wrong with olric in":               {Target: "olric", Terms: harness.Terms{Model: "eventual"}},
	} {
		if got := validRunReasons(harness.Result{Plan: p})[0]; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
}
