package availability

import (
	"context"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/timeline"
)

// Kinds of anomalies that [Availability] finds.
const (
	// Unavailable is a request that failed although the contacted node could reach a quorum.
	Unavailable = "unavailable"
	// AckedWithoutQuorum is a strict request that succeeded although too few of the key's owners
	// were reachable.
	AckedWithoutQuorum = "acked-short"
	// Misrouted is a write that had to be forwarded, although its client uses client-side routing
	// and had time to learn the layout.
	Misrouted = "misrouted"
	// OutOfService is a node that fails every request without a fault, while the other nodes work.
	OutOfService = "out-of-service"
	// WronglyRejected is a valid request that the store rejected as invalid, or stored data that it
	// could not read.
	WronglyRejected = "blamed"
	// Detour is a request that was slow, or bypassed an owner, without a fault that explains it.
	Detour = "detour"
	// HiddenWrite is a read that lacks a write which the same nodes had acknowledged well before.
	HiddenWrite = "hidden-write"
)

// Availability counts the outcomes of operations, outside of faults and during each fault. For a
// partition it also counts each side separately. An operation counts towards every fault that it
// overlapped.
//
// Once it has the run's plan (see [harness.PlanAware]), it also checks the following rules. It uses
// the faults' evidence to determine which nodes could reach each other.
//
//   - With sloppy quorums, a request must succeed if its node reaches enough others (section 4.6
//     of the paper) and the nodes have had time to detect the last change.
//   - With strict quorums, a request must not succeed if too few owners were reachable.
//   - A client with client-side routing must learn the current layout.
//   - No request may be rejected as invalid, because the workloads send only valid ones.
//   - Without faults, the owners serve every request promptly.
//   - During an intervention, sloppy requests succeed and see each other if enough nodes are left.
//
// Outside of simulation, a slow machine can make requests fail. Failed requests are then only
// measured, unless a node serves none at all.
func Availability() harness.Checker { return checker{} }

// A checker checks requests against the run's plan. Without a plan it only counts outcomes.
type checker struct {
	terms finding.Terms
	plan  *harness.Plan
}

const checkerName = "availability"

func (c checker) Name() string { return checkerName }

// WithPlan returns a copy of the checker that knows the run's plan.
func (c checker) WithPlan(p harness.Plan) harness.Checker {
	c.plan = &p
	return c
}

func (c checker) Under(t finding.Terms) harness.Checker {
	c.terms = t
	return c
}

func (c checker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return c.CheckBatches(ctx, batch.Of(h))
}

func (c checker) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	return batch.NewChecker(checkerName, func(ctx context.Context, h *batch.History) harness.Finding {
		counted := outcomesFinding(ctx, h)
		if c.plan == nil || counted.Verdict != harness.Valid {
			return counted
		}
		f := c.checkRequiredOutcomes(ctx, h, counted.Figures)
		if f.Verdict == harness.Valid {
			f.Summary = counted.Summary + "; " + f.Summary
		}
		return f
	}).CheckBatches(ctx, h)
}

// Outcomes only counts outcomes, like [Availability] without a plan. Use it for third-party
// stores, since the harness does not know which requests they must serve.
func Outcomes() harness.Checker { return batch.NewChecker(checkerName, outcomesFinding) }

func outcomesFinding(_ context.Context, h *batch.History) harness.Finding {
	figures, summary := countOutcomes(h)
	if summary == "" {
		return finding.Unknown("no client ran an operation")
	}
	return harness.Finding{Verdict: harness.Valid, Summary: summary, Figures: figures}
}

// checkRequiredOutcomes reports requests that failed but had to succeed, and those that succeeded
// but had to fail.
func (c checker) checkRequiredOutcomes(
	ctx context.Context, h *batch.History, figures map[string]float64,
) harness.Finding {
	found := finding.Collect(c.terms, OutOfService, WronglyRejected, Unavailable, HiddenWrite, AckedWithoutQuorum,
		Misrouted, Detour)
	j := newModel(*c.plan, h)
	for lines := range h.Batches() {
		j.beginBatch(lines)
		if err := j.indexKeys(ctx, lines); err != nil {
			return finding.Unknown("the history was not checked: %v", err)
		}

		for i, r := range calls.OfClients(lines) {
			if i%1024 == 0 && ctx.Err() != nil {
				break
			}
			j.checkRequest(r, found)
		}
		if ctx.Err() != nil {
			break
		}
	}

	var doubts []string
	if j.hasUncheckedInterventions() {
		doubts = append(doubts, "no request had to be served during an intervention")
	}

	j.reportOutOfServiceNodes(found)
	figures["owed"], figures["unserved"] = float64(j.required), float64(j.unserved)
	return found.WithCases(j.required).Finding(
		fmt.Sprintf("%s, of which %d had to be served", story.Count(j.seen, "request", "requests"), j.required),
		doubts,
		figures,
	)
}

// outcomeCounts counts completions.
type outcomeCounts struct{ ok, fail, info int }

// countOutcome counts one request.
func countOutcome(kind harness.Kind) outcomeCounts {
	switch kind {
	case harness.OK:
		return outcomeCounts{ok: 1}
	case harness.Fail:
		return outcomeCounts{fail: 1}
	}
	return outcomeCounts{info: 1}
}

func (o outcomeCounts) plus(p outcomeCounts) outcomeCounts {
	return outcomeCounts{o.ok + p.ok, o.fail + p.fail, o.info + p.info}
}

func (o outcomeCounts) total() int { return o.ok + o.fail + o.info }

func (o outcomeCounts) successShare() float64 { return float64(o.ok) / float64(max(o.total(), 1)) }

func (o outcomeCounts) addToFigures(figures map[string]float64, name string) {
	if o.total() == 0 {
		return
	}
	figures["ok/"+name], figures["fail/"+name], figures["info/"+name] = float64(o.ok),
		float64(o.fail), float64(o.info)
	figures["available/"+name] = o.successShare()
}

// countOutcomes counts ok, failed and indeterminate operations, by fault and by side of a
// partition.
func countOutcomes(h *batch.History) (figures map[string]float64, summary string) {
	faults, all, requests := timeline.Windows(h.Shared()), timeline.NodesOf(h.Outline()), h.Requests()
	byFault, smaller, larger := make([]outcomeCounts, len(faults)),
		make([]outcomeCounts, len(faults)), make([]outcomeCounts, len(faults))
	var faultTimes batch.Intervals
	for i, w := range faults {
		began := w.Evidence.Began() // as in reports: when the injection began
		faultTimes.Add(began, w.To)

		minority := timeline.Minority(w.Fault, all)
		for r := range requests.Overlapping(began, w.To).All() {
			one := countOutcome(r.Done.Kind)
			byFault[i] = byFault[i].plus(one)
			switch {
			case minority == nil:
			case r.Done.Time < w.From: // the sides were not fully separated yet
			case slices.Contains(minority, r.Inv.Node):
				smaller[i] = smaller[i].plus(one)
			default:
				larger[i] = larger[i].plus(one)
			}
		}
	}

	var outside, inside outcomeCounts
	for r := range requests.All() {
		if faultTimes.Overlap(r) {
			inside = inside.plus(countOutcome(r.Done.Kind))
		} else {
			outside = outside.plus(countOutcome(r.Done.Kind))
		}
	}

	figures = make(map[string]float64)
	if inside.total()+outside.total() == 0 {
		return figures, ""
	}
	outside.addToFigures(figures, "outside")
	inside.addToFigures(figures, "inside")
	total := outside.plus(inside)
	summary = fmt.Sprintf("%d of %d operations succeeded", total.ok, total.total())
	if inside.total() > 0 {
		summary += fmt.Sprintf(", and %d of %d during faults", inside.ok, inside.total())
	}
	var small outcomeCounts
	for i, w := range faults {
		byFault[i].addToFigures(figures, w.Fault.ID)
		smaller[i].addToFigures(figures, w.Fault.ID+"/minority")
		larger[i].addToFigures(figures, w.Fault.ID+"/majority")
		small = small.plus(smaller[i])
	}
	if small.total() > 0 {
		summary += fmt.Sprintf("; %d of %d on the smaller side of a partition", small.ok, small.total())
		small.addToFigures(figures, "minority")
	}
	return figures, summary
}
