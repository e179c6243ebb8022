package uptime

import (
	"encoding/json"
	"testing"
	"time"

	"cartwheel/harness"
)

func TestOnlyALongSevereOverloadUntilTheEndStarvesARecovery(t *testing.T) {
	const s = time.Second
	for o, want := range map[OverloadPeriod]bool{
		{0, 30 * s, true}:      true,
		{0, 30 * s, false}:     false,
		{0, 26 * s, true}:      false, // it has ended
		{27 * s, 30 * s, true}: false, // it began after the heal
		{24 * s, 30 * s, true}: false, // it was short
	} {
		result, _ := json.Marshal([]OverloadPeriod{o})
		h := []harness.Op{{Phase: harness.Settle, Time: 30 * s, Result: result}}
		if got := WasOverloadedSince(h, 25*s); got != want {
			t.Errorf("%+v: got %v, want %v", o, got, want)
		}
	}
}

// outageUnderPause returns a history in which n3 is paused from 4 s to 16 s, and n1 fails its puts
// meanwhile.
func outageUnderPause(overloads []OverloadPeriod) (h []harness.Op) {
	const from, to = 4 * time.Second, 16 * time.Second
	add := func(op harness.Op, outcome harness.Kind) {
		for _, op.Kind = range []harness.Kind{harness.Invoke, outcome} {
			op.Index = len(h)
			h = append(h, op)
		}
	}

	pause := harness.Op{Process: harness.NemesisProcess, F: "pause", Fault: &harness.Fault{
		ID: "f1", Kind: "pause", Name: "one", Nodes: []harness.NodeID{"n3"}, Start: from, Stop: to,
	}}
	for at := time.Duration(0); at < to+time.Second; at += 100 * time.Millisecond {
		if action := map[time.Duration]string{from: "inject", to: "heal"}[at]; action != "" {
			pause.Time, pause.Action = at, action
			pause.Evidence = &harness.Evidence{Injected: from, Healed: to, Probes: []harness.Probe{
				{When: "during", Want: true, Got: true, Time: at},
			}}
			add(pause, harness.OK)
		}
		put, outcome := harness.Op{F: harness.Put, Key: "k", Node: "n1", Time: at}, harness.OK
		if from < at && at <= to {
			put.Error, outcome = "no quorum", harness.Fail
		}
		add(put, outcome)
	}

	result, _ := json.Marshal(overloads)
	add(harness.Op{Process: harness.FinalProcess, Phase: harness.Settle, Result: result}, harness.OK)
	return h
}

func TestOverloadExcusesOnlyAnOutageThatItMayHaveCaused(t *testing.T) {
	const s = time.Second
	plan := harness.Plan{Nodes: []harness.NodeID{"n1", "n2", "n3"}}
	plan.Terms.Availability, plan.Terms.TimeLimits.Notice = "majority", 2*s
	for o, want := range map[OverloadPeriod]harness.Verdict{
		{0, 16 * s, false}:     harness.Invalid,
		{0, 4 * s, true}:       harness.Invalid, // all requests succeeded under it
		{14 * s, 16 * s, true}: harness.Invalid,
		{0, 6 * s, true}:       harness.Unknown, // it may have delayed the failover
		{8 * s, 9 * s, true}:   harness.Unknown,
	} {
		f := Checker().(harness.PlanAware).WithPlan(plan).Check(t.Context(), outageUnderPause([]OverloadPeriod{o}))
		if f.Verdict != want {
			t.Errorf("%+v: got %s: %s, want %s", o, f.Verdict, f.Summary, want)
		}
	}
}
