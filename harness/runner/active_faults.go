package runner

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history"
)

// noteActiveFaults sets [harness.Anomaly.Faults] for all anomalies of a run with faults.
func noteActiveFaults(res harness.Result, h []harness.Op) {
	var anomalies []*harness.Anomaly
	// invocation and completion time, by the index of either line
	spans := map[int][2]time.Duration{}
	for _, f := range res.Findings {
		for i, a := range f.Anomalies {
			for _, op := range a.Ops {
				spans[op] = [2]time.Duration{-1, -1}
			}
			if len(a.Ops) > 0 {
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
		named := a.Faults // the faults that the checker named
		a.Faults = []string{}
		for _, f := range res.Faults {
			from, to := f.Evidence.Began(), f.Evidence.Healed // to is 0 if it was never healed
			endsAfter := func(op int) bool { return spans[op][1] >= from }
			beginsBefore := func(op int) bool { return to == 0 || spans[op][0] <= to }
			active := slices.ContainsFunc(a.Ops, func(op int) bool {
				return endsAfter(op) && beginsBefore(op)
			})
			if f.Fault.Does(harness.DropsUnsynced) || f.Fault.LeavesDamage() {
				// Such a fault also counts if it happened between the operations.
				active = slices.ContainsFunc(a.Ops, endsAfter) &&
					slices.ContainsFunc(a.Ops, beginsBefore)
			}
			if f.Evidence.Injected > 0 && active || slices.Contains(named, f.Fault.ID) {
				a.Faults = append(a.Faults, f.Fault.ID)
			}
		}
	}
}
