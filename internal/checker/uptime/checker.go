package uptime

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/availability"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
)

// Kinds of anomalies.
const (
	Outage      = "outage"       // a period in which nodes failed requests that they had to serve
	SlowRequest = "slow-request" // a request that took longer than the claimed percentile allows
)

// Checker counts the outcomes of requests, as [availability.Outcomes] does. Once it has a plan, it
// checks the claim in its terms. Without a claim it warns of total outages under minority faults.
func Checker() harness.Checker { return checker{Checker: availability.Outcomes()} }

type checker struct {
	harness.Checker
	plan harness.Plan
}

func (c checker) Brief(p harness.Plan) harness.Checker { return checker{c.Checker, p} }

func (c checker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	counted, requests := c.Checker.Check(ctx, h), requestsOf(h)
	claim, err := Parse(c.plan.Terms.Availability)
	switch {
	case err != nil:
		counted.Verdict, counted.Summary = harness.Unknown, "the claim is not valid: "+err.Error()
		return counted
	case counted.Verdict != harness.Valid, claim.none, len(requests) == 0:
		return counted
	}
	run := newCheck(c.plan, claim, h, requests)
	if !claim.Claims() {
		counted.Warnings = run.warnings()
		return counted
	}
	f := run.verify()
	if f.Checker = c.Name(); f.Verdict == harness.Valid {
		f.Summary = counted.Summary + "; " + f.Summary
	}
	maps.Copy(f.Figures, counted.Figures)
	return f
}

// RecoveryTime is how long after a fault a store may still reject requests: requests from the time
// of the fault have to time out, nodes have to notice each other, and a leader has to be elected.
func RecoveryTime(p harness.Pace) time.Duration {
	return max(5*time.Second, p.Timeout+2*time.Second) + p.Notice
}

// A check holds what is known of one run.
type check struct {
	plan      harness.Plan
	claim     Claim
	requests  []request
	faults    []timeline.Window
	periods   []period
	overloads overloads
	reliable  map[string]bool            // by class: its requests hardly fail without a fault
	servedAt  map[stream][]time.Duration // when the requests that succeeded began
}

func newCheck(p harness.Plan, claim Claim, h []harness.Op, requests []request) *check {
	c := &check{
		plan: p, claim: claim, requests: requests, faults: timeline.Windows(h),
		periods: periodsOf(p, h, requests, RecoveryTime(p.Terms.Pace)), overloads: overloadsOf(h),
		reliable: map[string]bool{}, servedAt: map[stream][]time.Duration{},
	}
	for _, r := range requests {
		if r.served {
			c.servedAt[streamOf(r)] = append(c.servedAt[streamOf(r)], r.inv.Time)
		}
	}
	// The time before the first fault shows how often requests fail anyway.
	calm := timeline.Forever
	for _, w := range c.faults {
		calm = min(calm, w.Begun)
	}
	asked, failed := map[string]float64{}, map[string]float64{}
	for _, r := range between(requests, 0, calm) {
		if asked[streamOf(r).class]++; !r.served || r.inv.IsCustom() { // a transaction may abort
			failed[streamOf(r).class]++
		}
	}
	for class, n := range asked {
		c.reliable[class] = n >= usualSample && failed[class] <= usualMax*n
	}
	return c
}

// warnings reports the first total outage under a fault that left a majority connected.
func (c *check) warnings() []string {
	for _, s := range c.periods {
		if len(s.faults) == 0 || c.overloads.during(s.from, s.to, true) {
			continue
		}
		owed := s.owed(c.requests, Claim{majority: true}.need(len(c.plan.Nodes)))
		if class := c.totalOutage(s, owed); class != "" {
			return []string{fmt.Sprintf("no node served a %s from %s to %s %s, although a majority "+
				"was connected: if the store should stay available, pass --availability majority; "+
				"if not, --availability none", class, story.Time(s.from), story.Time(s.to),
				s.under())}
		}
	}
	return nil
}

// verify checks the claim.
func (c *check) verify() harness.Finding {
	var outages []outage
	var owed []request
	underFaults, brief := 0, 0
	for _, s := range c.periods {
		own := s.owed(c.requests, c.claim.need(len(c.plan.Nodes)))
		if owed = append(owed, own...); len(own) > 0 && len(s.faults) > 0 {
			underFaults++
		}
		if o, found := c.outageIn(s, own); found {
			if outages = append(outages, o); len(s.faults) > 0 {
				brief++
			}
		}
	}
	recurs := brief >= 2 && 3*brief >= underFaults
	found := finding.Collect(finding.Terms{}, Outage, SlowRequest)
	var doubts, warnings []string
	summary := ""
	for _, o := range outages {
		switch {
		case !recurs && !o.sustained(c.plan.Terms.Pace.Notice):
			warnings = append(warnings, o.summary()+", which was too short to tell an outage from "+
				"a slow failover: raise --time for more faults")
		case c.overloads.during(o.from-RecoveryTime(c.plan.Terms.Pace), o.to, true):
			doubts = append(doubts[:0], o.summary()+", but the machine that ran the test was overloaded")
		default:
			found.Add(Outage, -len(o.failed), func() harness.Anomaly { return o.explain(c.claim) })
			if summary == "" {
				summary = o.summary()
			}
		}
	}
	if n := found.Counts[Outage]; n > 1 {
		summary += ", and " + story.Count(n-1, "more outage", "more outages")
	}
	if slow, doubt := c.checkLatency(owed, found); summary == "" {
		summary, doubts = slow, append(doubts, doubt...)
	}
	f := found.Finding(fmt.Sprintf("the claim %q with %s, in %s under faults", c.claim,
		story.Count(len(owed), "request", "requests"), story.Count(underFaults, "period", "periods")),
		doubts, map[string]float64{"owed": float64(len(owed))})
	f.Unchecked = len(owed) == 0
	f.Warnings = warnings[:min(len(warnings), 1)]
	switch {
	case f.Verdict == harness.Invalid:
		f.Summary = fmt.Sprintf("%s (the claim is %s)", summary, c.claim)
	case underFaults > 0 && len(warnings) == 0:
		f.Properties = []string{"availability"}
	}
	return f
}

// checkLatency collects the slow requests if there are more than the percentile allows. Chance
// alone may make a sample exceed that share, so the limit is three standard deviations above it.
func (c *check) checkLatency(owed []request, found *finding.Collector) (summary string,
	doubts []string,
) {
	if c.claim.percentile == 0 {
		return "", nil
	}
	slow := slices.DeleteFunc(slices.Clone(owed), func(r request) bool {
		return r.done.Time-r.inv.Time <= c.claim.latency
	})
	expected := float64(len(owed)) * (1 - c.claim.percentile/100)
	limit := int(expected + 3*math.Sqrt(expected) + 1)
	if len(slow) <= limit {
		return "", nil
	}
	summary = fmt.Sprintf("%d of %d requests took longer than %v", len(slow), len(owed),
		c.claim.latency)
	if slow = slices.DeleteFunc(slow, func(r request) bool {
		return c.overloads.during(r.inv.Time, r.done.Time, false)
	}); len(slow) <= limit {
		return "", []string{summary + ", but the machine that ran the test was overloaded"}
	}
	for _, r := range slow {
		took := r.done.Time - r.inv.Time
		found.Add(SlowRequest, -int(took.Microseconds()), func() harness.Anomaly {
			return harness.Anomaly{
				Key: r.inv.Key, Ops: []int{r.inv.Index, r.done.Index},
				Story: []string{fmt.Sprintf("%s, called at %s, took %v on a node that had to serve.",
					story.Subject(*r.inv), story.Time(r.inv.Time), took.Round(time.Millisecond))},
			}
		})
	}
	return summary, nil
}
