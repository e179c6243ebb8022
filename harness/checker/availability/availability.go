package availability

import (
	"context"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
	"cartwheel/harness/history"
)

// Kinds of anomalies that [Availability] finds.
const (
	// a request failed although the node that it asked could reach enough others
	Unavailable = "unavailable"
	// a strict request succeeded although too few of the key's owners could be reached
	AckedShort = "acked-short"
	// long after the last change, a client that routes sent a write to a node that had to forward
	// it
	Misrouted = "misrouted"
	// a node fails every request while there is no fault and the others serve
	OutOfService = "out-of-service"
	// the store calls a request wrong that was not, or cannot read what it has stored
	Blamed = "blamed"
	// a request was slow, or went around an owner, and no fault made it
	Detour = "detour"
)

// Availability counts how operations ended, outside of all faults and inside each. For a fault that
// splits the nodes it also counts each side. An operation counts to every fault that it overlapped.
//
// Once it knows the run's plan (see [harness.Briefed]) it also judges. From the evidence of the
// faults it works out which nodes could reach each other.
//
//   - A sloppy quorum must serve a request whose node reaches enough others (section 4.6 of the
//     paper), once the nodes have had the time to notice the last change.
//   - A strict quorum must not acknowledge a write that too few owners can have taken.
//   - A client that routes by itself must have learned the layout.
//   - No request may be refused for what is wrong with it, because none is wrong.
//   - Without faults the owners serve every request, and soon.
//
// Outside of simulation a machine may be slow. There only a node that never serves counts, and the
// rest is measured.
func Availability() harness.Checker { return checker{} }

// A checker judges by the plan that it was told; the zero value counts only.
type checker struct {
	terms finding.Terms
	plan  *harness.Plan
}

const name = "availability"

func (c checker) Name() string { return name }

// Brief tells what the run was to be.
func (c checker) Brief(p harness.Plan) harness.Checker {
	c.plan = &p
	return c
}

func (c checker) Under(t finding.Terms) harness.Checker {
	c.terms = t
	return c
}

func (c checker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return finding.NewChecker(name, func(ctx context.Context, h []harness.Op) harness.Finding {
		counted := count(ctx, h)
		if c.plan == nil || counted.Verdict != harness.Valid {
			return counted
		}
		f := c.judge(ctx, h, counted.Figures)
		if f.Verdict == harness.Valid {
			f.Summary = counted.Summary + "; " + f.Summary
		}
		return f
	}).Check(ctx, h)
}

// Outcomes only counts, like [Availability] without a plan. It is for third-party stores, of which
// the harness does not know which requests they must serve.
func Outcomes() harness.Checker { return finding.NewChecker(name, count) }

func count(ctx context.Context, h []harness.Op) harness.Finding {
	figures, summary := countOutcomes(ctx, h)
	if summary == "" {
		return finding.Unknown("no client ran an operation")
	}
	return harness.Finding{Verdict: harness.Valid, Summary: summary, Figures: figures}
}

// judge looks for requests that should have been served, and for those that should not.
func (c checker) judge(ctx context.Context, h []harness.Op,
	figures map[string]float64,
) harness.Finding {
	found := finding.Collect(c.terms, OutOfService, Blamed, Unavailable, AckedShort, Misrouted,
		Detour)
	j := newModel(*c.plan, h)
	for i, p := range history.Pairs(h) {
		if i%1024 == 0 && ctx.Err() != nil {
			break
		}
		if r := newRequest(h, p); r.inv.Process >= 0 {
			j.judge(r, found)
		}
	}
	j.findOutOfService(found)
	figures["owed"], figures["unserved"] = float64(j.owed), float64(j.unserved)
	return found.Finding(
		fmt.Sprintf("%s, of which %d had to be served", story.Count(j.seen, "request",
			"requests"), j.owed),
		nil,
		figures,
	)
}

// outcomes counts completions.
type outcomes struct{ ok, fail, info int }

func (o *outcomes) add(kind harness.Kind) {
	switch kind {
	case harness.OK:
		o.ok++
	case harness.Fail:
		o.fail++
	default:
		o.info++
	}
}

func (o outcomes) total() int { return o.ok + o.fail + o.info }

func (o outcomes) share() float64 { return float64(o.ok) / float64(max(o.total(), 1)) }

func (o outcomes) into(figures map[string]float64, name string) {
	if o.total() == 0 {
		return
	}
	figures["ok/"+name], figures["fail/"+name], figures["info/"+name] = float64(o.ok),
		float64(o.fail), float64(o.info)
	figures["available/"+name] = o.share()
}

// countOutcomes counts how operations ended.
func countOutcomes(
	ctx context.Context,
	h []harness.Op,
) (figures map[string]float64, summary string) {
	faults, all := timeline.Windows(h), timeline.NodesOf(h)
	sides := make([][]harness.NodeID, len(faults))
	for i, w := range faults {
		sides[i] = timeline.Minority(w.Fault, all)
	}
	var outside, inside outcomes
	by, smaller, larger := make([]outcomes, len(faults)), make([]outcomes, len(faults)),
		make([]outcomes, len(faults))
	for i, p := range history.Pairs(h) {
		if i%1024 == 0 && ctx.Err() != nil {
			break
		}
		inv := h[p.Invoke]
		if inv.Process < 0 {
			continue
		}
		kind, end, hit := harness.Info, timeline.Forever, false
		if p.Completion >= 0 {
			kind, end = h[p.Completion].Kind, h[p.Completion].Time
		}
		for i, w := range faults {
			if !w.Overlaps(inv.Time, end) {
				continue
			}
			hit = true
			by[i].add(kind)
			if sides[i] != nil && slices.Contains(sides[i], inv.Node) {
				smaller[i].add(kind)
			} else if sides[i] != nil {
				larger[i].add(kind)
			}
		}
		if hit {
			inside.add(kind)
		} else {
			outside.add(kind)
		}
	}
	figures = make(map[string]float64)
	if inside.total()+outside.total() == 0 {
		return figures, ""
	}
	outside.into(figures, "outside")
	inside.into(figures, "inside")
	summary = fmt.Sprintf("outside of faults %d of %d operations succeeded, inside %d of %d",
		outside.ok, outside.total(), inside.ok, inside.total())
	var small outcomes
	for i, w := range faults {
		by[i].into(figures, w.Fault.ID)
		smaller[i].into(figures, w.Fault.ID+"/minority")
		larger[i].into(figures, w.Fault.ID+"/majority")
		small.ok, small.fail, small.info = small.ok+smaller[i].ok, small.fail+smaller[i].fail,
			small.info+smaller[i].info
	}
	if small.total() > 0 {
		summary += fmt.Sprintf(", on the smaller side of a split %d of %d", small.ok, small.total())
		small.into(figures, "minority")
	}
	return figures, summary
}
