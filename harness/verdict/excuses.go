package verdict

import (
	"fmt"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/checker/script"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
)

// What the run itself has broken is not the store's fault.

// excuse withdraws the anomalies of an invalid finding that are excused. If none is left, the finding
// becomes unknown.
func excuse(f *harness.Finding, kind harness.DoubtKind, why string, isExcused func(harness.Anomaly) bool) {
	if f.Verdict != harness.Invalid {
		return
	}

	left := slices.DeleteFunc(slices.Clone(f.Anomalies), isExcused)
	if len(left) == 0 {
		*f = harness.Finding{
			Checker: f.Checker, Workload: f.Workload, Properties: f.Properties, Verdict: harness.Unknown, Doubt: kind,
			Summary: fmt.Sprintf("%s, so this proves nothing: %s", why, label.DescribeViolation(*f)),
		}
		return
	}

	if len(left) < len(f.Anomalies) {
		f.Summary = label.WithoutExample(f.Summary, *f) + "; some of this proves nothing, because " + why
		f.Anomalies, f.Counts = left, maps.Clone(f.Counts)
		maps.DeleteFunc(f.Counts, func(kind string, _ int) bool {
			return !slices.ContainsFunc(left, func(a harness.Anomaly) bool { return a.Kind == kind })
		})
	}
}

// excuseExcessDiskLoss excuses the failures of a run whose script has destroyed more disks than the
// store claims to survive. The checkers of the reference store know which writes those disks held.
func excuseExcessDiskLoss(findings []harness.Finding, o script.Outcome, p harness.Plan) {
	for i, f := range findings {
		if o.ExcessDiskLoss != "" && (p.ThirdParty() || f.Checker == script.Function) {
			excuse(&findings[i], doubt.ScriptMistake, o.ExcessDiskLoss, func(harness.Anomaly) bool { return true })
		}
	}
}

// excuseLossOfAllCopies excuses what may follow from lost data, if the run has killed more nodes
// than a store without a disk can survive. It loses nothing that explains a crash or a phantom value.
func excuseLossOfAllCopies(res harness.Result) {
	killed := killedDisklessNodes(res)
	hasOneCopy := res.Plan.Terms.Replication.N == 1 || len(res.Plan.Nodes) == 1
	if len(killed) == 0 || len(killed) == 1 && !hasOneCopy {
		return
	}

	why := "the store has no disk, and killing " + story.Nodes(killed) + " may have destroyed all copies of a key"
	for i, f := range res.Findings {
		if f.Checker != crash.Name {
			excuse(&res.Findings[i], doubt.AllCopiesLost, why, func(a harness.Anomaly) bool {
				return a.Kind != causality.Phantom
			})
		}
	}
}

// excuseEffectsOfFailedFaults excuses what follows an injection or a heal that has failed midway.
// Its nodes may be in any state, which may show through any other node, but not as a crash there.
func excuseEffectsOfFailedFaults(res harness.Result, h *batch.History) {
	failed := slices.DeleteFunc(slices.Clone(res.Faults), func(r harness.FaultRecord) bool {
		return r.Evidence.FailedAt == 0
	})
	if len(failed) == 0 {
		return
	}

	lines := h.Excerpt(res.Findings...)
	spans, nodes := operationSpans(lines), make(map[int]harness.NodeID)
	for _, op := range lines {
		nodes[op.Index] = op.Node
	}

	for _, r := range failed {
		why := fmt.Sprintf("cartwheel has failed in fault %s (%s)", r.Fault.ID, story.Fault(r.Fault))
		for i, f := range res.Findings {
			follows := func(line int) bool {
				mayBeAffected := f.Checker != crash.Name || r.Fault.Affects(nodes[line])
				return mayBeAffected && spans[line].To >= r.Evidence.FailedAt
			}
			excuse(&res.Findings[i], doubt.FaultNotVerified, why, func(a harness.Anomaly) bool {
				return mayDependOn(f, a, follows)
			})
		}
	}
}

// mayDependOn reports whether the proof of an anomaly may need a history line that matches.
func mayDependOn(f harness.Finding, a harness.Anomaly, match func(line int) bool) bool {
	return len(a.Ops) == 0 || !isProvedByItsOps(f, a) || slices.ContainsFunc(a.Ops, match)
}

// excuseEffectsOfRemovals excuses what may follow from the first removal of a container. The
// crash checker does that itself, because one anomaly may have crashes from before and after.
func excuseEffectsOfRemovals(findings []harness.Finding, removals []crash.Incident, h *batch.History) {
	if len(removals) == 0 {
		return
	}

	spans := operationSpans(h.Excerpt(findings...))
	follows := func(line int) bool { return spans[line].To >= removals[0].At }
	for i, f := range findings {
		if findings[i].Presumed = nil; f.Checker != crash.Name {
			excuse(&findings[i], doubt.ContainerRemoved, "a container was removed", func(a harness.Anomaly) bool {
				return mayDependOn(f, a, follows)
			})
		}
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
