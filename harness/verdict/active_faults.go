package verdict

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/history"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/timeline"
)

// addLikelyTriggers adds to the anomalies of a run what may have triggered them.
func addLikelyTriggers(res harness.Result, h []harness.Op) {
	hasAnomalies := func(f harness.Finding) bool { return len(f.Anomalies) > 0 }
	if !slices.ContainsFunc(res.Findings, hasAnomalies) {
		return
	}
	if !res.Plan.ThirdParty() {
		pointMonitorAnomaliesAtRequests(res.Findings, h)
		attachFaultsToAnomalies(res, h)
		return
	}

	explainNonLinearizable(res.Findings, h)
	attachFaultsToAnomalies(res, h)
	requests := calls.OfClients(h)
	for _, f := range res.Findings {
		if f.Checker == "availability" || f.Checker == "liveness" {
			// These checkers report failed requests, so indeterminate writes are their subject and
			// not a trigger.
			continue
		}
		for i := range f.Anomalies {
			cause.AddIndeterminateWrites(&f.Anomalies[i], requests)
		}
	}
}

// pointMonitorAnomaliesAtRequests replaces the evidence of violations that a monitor has seen. The
// final audit only reports them, so the evidence becomes the last request for the key before the
// violation.
func pointMonitorAnomaliesAtRequests(findings []harness.Finding, h []harness.Op) {
	for _, f := range findings {
		for i := range f.Anomalies {
			a := &f.Anomalies[i]
			if a.At == 0 {
				continue
			}

			a.Core = nil
			for _, c := range calls.OfClients(h) {
				if c.Inv.Time <= a.At && (a.Key == "" || c.Inv.Key == a.Key) {
					a.Ops = []int{c.Inv.Index}
				}
			}
		}
	}
}

// attachFaultsToAnomalies relates the anomalies of a run to its faults. It keeps the
// [harness.Anomaly.Faults] that a checker has set, because the checker knows better which faults
// came too late to matter.
func attachFaultsToAnomalies(res harness.Result, h []harness.Op) {
	if len(res.Faults) == 0 {
		return
	}

	byLine, faults := operationSpans(h), timeline.Attempts(h)
	for _, f := range res.Findings {
		for i := range f.Anomalies {
			a := &f.Anomalies[i]
			var spans []cause.EvidenceSpan
			for _, line := range a.Ops {
				if s, ok := byLine[line]; ok {
					spans = append(spans, s)
				}
			}
			if a.At != 0 {
				spans = []cause.EvidenceSpan{{From: a.At, To: a.At}}
			}
			if len(a.Ops) > 0 && a.Faults == nil {
				a.Faults = faultsActiveDuring(spans, res.Faults, replicasAndCoordinators(*a, h))
			}
			proved := isProvedByItsOps(f, *a) || a.At != 0
			cause.SetNearAndLaterFaults(a, spans, proved, faults, uptime.AllowedRecoveryTime(res.Plan.Terms.TimeLimits))
		}
	}
}

// isProvedByItsOps reports whether an anomaly was a violation when its last operation ended.
func isProvedByItsOps(f harness.Finding, a harness.Anomaly) bool {
	return cause.EndsWithLastOp(a.Kind) || f.Checker == crash.Name
}

// replicasAndCoordinators returns the replicas of an anomaly's key, together with the nodes that
// received the anomaly's client requests.
func replicasAndCoordinators(a harness.Anomaly, h []harness.Op) cause.Replicas {
	var coordinators []harness.NodeID
	for _, i := range a.Ops {
		at, found := slices.BinarySearchFunc(h, i, func(op harness.Op, i int) int { return op.Index - i })
		if found && h[at].Process >= 0 {
			coordinators = append(coordinators, h[at].Node)
		}
	}
	return cause.ReplicasOf(h, a.Key, coordinators...)
}

// operationSpans returns the times of all operations, by the index of either line.
func operationSpans(h []harness.Op) map[int]cause.EvidenceSpan {
	spans := make(map[int]cause.EvidenceSpan, len(h))
	for _, p := range history.Pairs(h) {
		invoke, completion := h[p.Invoke], h[max(p.Invoke, p.Completion)]
		final := invoke.Phase == harness.Final
		s := cause.EvidenceSpan{From: invoke.Time, To: completion.Time, Final: final}
		spans[invoke.Index], spans[completion.Index] = s, s
	}
	incidents, _ := crash.Incidents(h) // the checker of crashes reports the error
	for _, in := range incidents {     // an incident's line is written late, so use in.At
		spans[in.Index] = cause.EvidenceSpan{From: in.At - in.Lag, To: in.At}
	}
	return spans
}

// faultsActiveDuring returns the ids of the faults that were active during one of the spans, and
// touched the replicas.
func faultsActiveDuring(spans []cause.EvidenceSpan, faults []harness.FaultRecord, replicas cause.Replicas) []string {
	ids := []string{}
	for _, f := range faults {
		from, to := f.Evidence.Began(), f.Evidence.Healed // to is 0 if the fault was never healed
		endsAfter := func(s cause.EvidenceSpan) bool { return s.To >= from }
		beginsBefore := func(s cause.EvidenceSpan) bool { return to == 0 || s.From <= to }
		active := slices.ContainsFunc(spans, func(s cause.EvidenceSpan) bool {
			return endsAfter(s) && beginsBefore(s)
		})
		if f.Fault.Does(harness.KillsNodes) || f.Fault.LeavesDamage() {
			// Such a fault also counts if it happened between the operations.
			active = slices.ContainsFunc(spans, endsAfter) && slices.ContainsFunc(spans, beginsBefore)
		}
		if f.Evidence.Injected > 0 && active && replicas.TouchedBy(f.Fault) {
			ids = append(ids, f.Fault.ID)
		}
	}
	return ids
}

// explainNonLinearizable adds faults and final states to the explanations of non-linearizable
// registers, because the checkers of linearizability know about neither.
func explainNonLinearizable(findings []harness.Finding, h []harness.Op) {
	for i, f := range findings {
		brief := label.WithoutExample(f.Summary, f)
		for j := range f.Anomalies {
			property.PrependMissedWriteExplanation(&f.Anomalies[j], h)
		}
		if label.WithoutExample(f.Summary, f) != brief {
			// The summary quotes a sentence that no longer begins the explanation.
			findings[i].Summary = brief
		}
	}
}
