package verdict

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/checker/script"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/exemption"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// A breakage is something that the run itself has broken. What follows it is not the store's fault.
type breakage struct {
	exemption exemption.ID
	doubt     harness.DoubtKind
	why       string
	since     time.Duration
	// mayExplain limits the breakage to some anomalies. node is that of a line which shows the anomaly.
	mayExplain func(f harness.Finding, a harness.Anomaly, node harness.NodeID) bool
}

func anyAnomaly(harness.Finding, harness.Anomaly, harness.NodeID) bool { return true }

// breakagesOf returns what a run has broken. It needs no findings.
func breakagesOf(res harness.Result, outline []harness.Op) (all []breakage) {
	if outcome, _ := script.OutcomeOf(outline); outcome.ExcessDiskLoss != "" {
		all = append(all, breakage{
			exemption: exemption.AllCopiesLost, doubt: doubt.ScriptMistake, why: outcome.ExcessDiskLoss,
			// The checkers of the reference store know which writes those disks held.
			mayExplain: func(f harness.Finding, _ harness.Anomaly, _ harness.NodeID) bool {
				return res.Plan.ThirdParty() || f.Checker == script.Function
			},
		})
	}

	if removals := crash.Removals(outline); len(removals) > 0 {
		all = append(all, breakage{
			exemption: exemption.RemovedNode, doubt: doubt.ContainerRemoved, why: "a container was removed",
			since: removals[0].At, mayExplain: anyAnomaly,
		})
	}

	hasOneCopy := res.Plan.Terms.Replication.N == 1 || len(res.Plan.Nodes) == 1
	if at, empty := timeline.Attempts(outline).LossOfAllCopies(res.Plan.Layout, hasOneCopy); len(empty) > 0 {
		all = append(all, breakage{
			exemption: exemption.AllCopiesLost, doubt: doubt.AllCopiesLost, since: at,
			why: "the store has no disk, and killing " + story.Nodes(empty) + " may have destroyed all copies of a key",
			mayExplain: func(f harness.Finding, a harness.Anomaly, _ harness.NodeID) bool {
				return f.Checker != crash.Name && a.Kind != causality.Phantom
			},
		})
	}

	for _, r := range res.Faults {
		if r.Evidence.FailedAt == 0 {
			continue
		}
		all = append(all, breakage{
			exemption: exemption.FailedFault, doubt: doubt.FaultNotVerified, since: r.Evidence.FailedAt,
			why: fmt.Sprintf("cartwheel has failed in fault %s (%s)", r.Fault.ID, story.Fault(r.Fault)),
			// Its nodes may be in any state, which may show through any other node, but not as a crash there.
			mayExplain: func(f harness.Finding, _ harness.Anomaly, node harness.NodeID) bool {
				return f.Checker != crash.Name || node == "" || r.Fault.Affects(node)
			},
		})
	}
	return all
}

// excuseBreakages withdraws the anomalies that may follow from a breakage.
func excuseBreakages(findings []harness.Finding, breakages []breakage, h *batch.History) {
	if len(breakages) == 0 {
		return
	}

	for i := range findings {
		f := &findings[i]
		if excuseFinding(f, breakages, h); f.Presumed == nil {
			continue
		}

		presumed := *f.Presumed
		if excuseFinding(&presumed, breakages, h); presumed.Verdict == harness.Invalid {
			f.Presumed = &presumed
		} else {
			f.Presumed = nil
		}
	}
}

func excuseFinding(f *harness.Finding, breakages []breakage, h *batch.History) {
	if f.Verdict != harness.Invalid {
		return
	}

	lines := h.Excerpt(*f)
	spans, nodes := operationSpans(lines), make(map[int]harness.NodeID)
	for _, op := range lines {
		nodes[op.Index] = op.Node
	}

	for _, b := range breakages {
		b.excuse(f, func(a harness.Anomaly) bool {
			if len(a.Ops) == 0 || !isProvedByItsOps(*f, a) {
				return b.mayExplain(*f, a, "")
			}
			return slices.ContainsFunc(a.Ops, func(line int) bool {
				return spans[line].To >= b.since && b.mayExplain(*f, a, nodes[line])
			})
		})
	}
}

// excuse withdraws some anomalies of an invalid finding. If none is left, the finding becomes unknown.
func (b breakage) excuse(f *harness.Finding, isExcused func(harness.Anomaly) bool) {
	if f.Verdict != harness.Invalid {
		return
	}

	left := slices.DeleteFunc(slices.Clone(f.Anomalies), isExcused)
	if len(left) == 0 && (len(f.Anomalies) > 0 || isExcused(harness.Anomaly{})) {
		*f = harness.Finding{
			Checker: f.Checker, Workload: f.Workload, Properties: f.Properties,
			Verdict: harness.Unknown, Doubt: b.doubt,
			Summary: fmt.Sprintf("%s, so this proves nothing: %s", b.why, label.DescribeViolation(*f)),
			Exempt:  map[string]int{string(b.exemption): max(1, len(f.Anomalies))},
		}
		return
	}

	if len(left) < len(f.Anomalies) {
		f.Summary = label.WithoutExample(f.Summary, *f) + "; some of this proves nothing, because " + b.why
		f.Anomalies, f.Counts = left, maps.Clone(f.Counts)
		maps.DeleteFunc(f.Counts, func(kind string, _ int) bool {
			return !slices.ContainsFunc(left, func(a harness.Anomaly) bool { return a.Kind == kind })
		})
	}
}

// describeRemovals returns one sentence for all removals, or none.
func describeRemovals(removals []crash.Incident) []string {
	var names []string
	for _, in := range removals {
		names = append(names, in.Message)
	}

	switch len(names) {
	case 0:
		return nil
	case 1:
		return []string{"the container " + names[0] + " was removed from outside the run"}
	}
	return []string{"containers were removed from outside the run: " + JoinFirstNames(names)}
}
