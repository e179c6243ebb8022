package runner

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/internal/checker/property"
	"cartwheel/internal/report/label"
)

// noteActiveFaults sets [harness.Anomaly.Faults] for the anomalies of a run with faults, unless
// their checker has: it knows better which faults came too late to matter.
func noteActiveFaults(res harness.Result, h []harness.Op) {
	if res.Plan.ThirdParty() {
		explainMissedWrites(res.Findings, h)
	}
	var anomalies []*harness.Anomaly
	// invocation and completion time, by the index of either line
	spans := map[int][2]time.Duration{}
	for _, f := range res.Findings {
		for i, a := range f.Anomalies {
			for _, op := range a.Ops {
				spans[op] = [2]time.Duration{-1, -1}
			}
			if len(a.Ops) > 0 && a.Faults == nil {
				anomalies = append(anomalies, &f.Anomalies[i])
			}
		}
	}
	if len(anomalies) == 0 || len(res.Faults) == 0 {
		return
	}
	for _, p := range history.Pairs(h) {
		invoke, completion := h[p.Invoke], h[max(p.Invoke, p.Completion)]
		for _, op := range []int{invoke.Index, completion.Index} {
			if _, wanted := spans[op]; wanted {
				spans[op] = [2]time.Duration{invoke.Time, completion.Time}
			}
		}
	}
	for _, a := range anomalies {
		a.Faults = []string{}
		for _, f := range res.Faults {
			from, to := f.Evidence.Began(), f.Evidence.Healed // to is 0 if it was never healed
			endsAfter := func(op int) bool { return spans[op][1] >= from }
			beginsBefore := func(op int) bool { return to == 0 || spans[op][0] <= to }
			active := slices.ContainsFunc(a.Ops, func(op int) bool {
				return endsAfter(op) && beginsBefore(op)
			})
			if f.Fault.Does(harness.KillsNodes) || f.Fault.LeavesDamage() {
				// Such a fault also counts if it happened between the operations.
				active = slices.ContainsFunc(a.Ops, endsAfter) &&
					slices.ContainsFunc(a.Ops, beginsBefore)
			}
			if f.Evidence.Injected > 0 && active {
				a.Faults = append(a.Faults, f.Fault.ID)
			}
		}
	}
}

// explainMissedWrites adds what checkers of linearizability do not know: faults and final states.
func explainMissedWrites(findings []harness.Finding, h []harness.Op) {
	for i, f := range findings {
		brief := label.WithoutExample(f.Summary, f)
		for j := range f.Anomalies {
			property.ExplainMissedWrite(&f.Anomalies[j], h)
		}
		if label.WithoutExample(f.Summary, f) != brief { // it quotes the old first sentence
			findings[i].Summary = brief
		}
	}
}
