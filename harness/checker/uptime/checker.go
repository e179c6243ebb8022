package uptime

import (
	"context"
	"fmt"
	"maps"
	"math"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/availability"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/exemption"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// Kinds of anomalies.
const (
	Outage      = "outage"       // a period in which nodes failed requests that they had to serve
	SlowRequest = "slow-request" // a request that took longer than the claimed percentile allows
)

// Checker counts the outcomes of requests, as [availability.Outcomes] does. Once it has a plan, it
// also checks the claim of availability in the plan's terms. Without a claim it warns of total
// outages under minority faults.
func Checker() harness.Checker { return checker{Checker: availability.Outcomes()} }

type checker struct {
	harness.Checker
	plan harness.Plan
}

func (c checker) WithPlan(p harness.Plan) harness.Checker { return checker{c.Checker, p} }

func (c checker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return c.CheckBatches(ctx, batch.Of(h))
}

func (c checker) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	counted, requests := batch.Check(ctx, c.Checker, h), requestsWithoutScans(h)
	claimed, err := Parse(c.plan.Terms.Availability)
	switch {
	case err != nil:
		counted.Verdict, counted.Summary = harness.Unknown, "the claim is not valid: "+err.Error()
		return counted
	case counted.Verdict != harness.Valid:
		return counted
	}

	counted.Claims, counted.Informational = []harness.ClaimResult{}, true
	if claimed.none || requests.IsEmpty() {
		return counted
	}

	run := newCheck(c.plan, claimed, h, requests)
	if !claimed.RequiresService() {
		counted.Warnings = run.totalOutageWarnings()
		return counted
	}

	f := run.verifyClaim()
	if f.Checker = c.Name(); f.Verdict == harness.Valid {
		f.Summary = counted.Summary + "; " + f.Summary
	}
	maps.Copy(f.Figures, counted.Figures)
	return f
}

// AllowedRecoveryTime is how long after a fault a store may still reject requests: requests from
// the time of the fault have to time out, nodes have to notice each other, and a leader has to be
// elected. It is the time to detect a failure plus 5 s, or plus the timeout of operations and 2 s
// if that is longer.
func AllowedRecoveryTime(p harness.TimeLimits) time.Duration {
	return max(5*time.Second, p.Timeout+2*time.Second) + p.Notice
}

// An availabilityCheck holds what is known of one run.
type availabilityCheck struct {
	plan        harness.Plan
	claim       Claim
	history     *batch.History
	requests    batch.Requests
	faults      timeline.Faults
	periods     []steadyPeriod
	overloads   overloadPeriods
	reliable    map[string]bool                 // by class: whether requests rarely fail without faults
	firstServed map[requestStream]time.Duration // when the first request that succeeded began
}

func newCheck(p harness.Plan, claimed Claim, h *batch.History, requests batch.Requests) *availabilityCheck {
	c := &availabilityCheck{
		plan:        p,
		claim:       claimed,
		history:     h,
		requests:    requests,
		faults:      timeline.Windows(h.Shared()),
		periods:     steadyPeriods(p, h.Shared(), requests),
		overloads:   overloadsOf(h.Shared()),
		reliable:    map[string]bool{},
		firstServed: map[requestStream]time.Duration{},
	}
	if !claimed.RequiresService() { // warnings need nothing else
		return c
	}

	for r := range requests.Where(batch.Request.Served).Backward() {
		c.firstServed[streamOf(r)] = r.Inv.Time
	}

	// The time before the first fault shows how often requests fail anyway.
	asked, failed := map[string]float64{}, map[string]float64{}
	for r := range requests.Between(0, c.faults.FirstBegun()).All() {
		if asked[streamOf(r).class]++; !r.Served() || r.Inv.IsCustom { // a transaction may abort
			failed[streamOf(r).class]++
		}
	}
	for class, n := range asked {
		c.reliable[class] = n >= baselineRequestsMin && failed[class] <= baselineFailureShareMax*n
	}
	return c
}

// totalOutageWarnings reports the first total outage under a fault that left a majority connected.
func (c *availabilityCheck) totalOutageWarnings() []string {
	for _, s := range c.periods {
		if len(s.Faults) == 0 || s.LastingFault != nil || c.overloads.overlap(s.From, s.To, true) {
			continue
		}
		required := s.requiredRequests(c.requests, Claim{majority: true}, c.plan)
		if class := c.totalOutageClass(s, required); class != "" {
			return []string{fmt.Sprintf("no node served a %s from %s to %s %s, although a majority "+
				"was connected: if the store should stay available, pass --availability majority; "+
				"if not, --availability none", class, story.Time(s.From), story.Time(s.To), s.describeFaults())}
		}
	}
	return nil
}

// A survey holds what the steady periods of a run have shown.
type survey struct {
	required      int              // the requests that had to be served
	timed         []batch.Requests // those that follow no fault with lasting effects, by period
	checkedFaults map[string]bool  // the faults under which nodes had to serve
	outages       []outage
	lateFailures  []harness.Lead

	underFaults int // the periods in which nodes had to serve under a fault
	passed      int // those of them that had no outage
	clean       int // those of them that follow no fault with lasting effects
	interrupted int // the clean periods that had an outage
}

func (c *availabilityCheck) surveyPeriods() survey {
	seen := survey{checkedFaults: map[string]bool{}}
	for _, s := range c.periods {
		required := s.requiredRequests(c.requests, c.claim, c.plan)
		seen.required += required.Count()
		if s.LastingFault == nil {
			seen.timed = append(seen.timed, required)
		}

		o, hasOutage := c.outageIn(s, required)
		if hasOutage {
			seen.outages = append(seen.outages, o)
		} else {
			seen.lateFailures = append(seen.lateFailures, c.lateFailureLeads(s, required)...)
		}

		if required.IsEmpty() || len(s.Faults) == 0 {
			continue
		}
		seen.underFaults++
		for _, w := range s.Faults {
			seen.checkedFaults[w.Fault.ID] = true
		}
		if !hasOutage {
			seen.passed++
		}
		if s.LastingFault == nil {
			seen.clean++
			if hasOutage {
				seen.interrupted++
			}
		}
	}
	return seen
}

// interruptionsRecur reports whether brief interruptions add up to an outage: they occur under at
// least two faults, and under at least a third of the faults during which the claim was checked.
func (s survey) interruptionsRecur() bool { return s.interrupted >= 2 && 3*s.interrupted >= s.clean }

// hasNoFaultPassed reports whether each fault that could have shown the claim to hold had an outage.
func (s survey) hasNoFaultPassed() bool {
	return s.clean > 0 && s.interrupted == s.clean || s.underFaults > 0 && s.passed == 0
}

func (c *availabilityCheck) verifyClaim() harness.Finding {
	seen := c.surveyPeriods()
	found := finding.Collect(finding.Terms{}, Outage, SlowRequest)
	var violations []outage
	var doubts, warnings, unexplained []string
	doubtKind := doubt.Overloaded

	leads := seen.lateFailures
	for _, late := range leads {
		warnings = append(warnings, late.Text+" long after notice, but served later ones: raise "+
			"--fault-time to see whether that is an outage")
	}

	summary := ""
	for _, o := range seen.outages {
		repeated := seen.interruptionsRecur() || o.LastingFault != nil && len(seen.outages) > 1
		switch {
		case !repeated && !o.isSustained(c.plan.Terms.TimeLimits.Notice):
			warnings = append(warnings, o.summary()+", which was too short to tell an outage from "+
				"a slow failover: raise --time for more faults")
			leads = append(leads, harness.Lead{Kind: harness.LeadShortOutage, Text: o.summary(), At: o.From})
		case o.LastingFault != nil && o.LastingFault.CanStay():
			doubtKind, doubts = doubt.NotServing, append(doubts[:0], fmt.Sprintf("%s, soon after %s (%s) had ended: if "+
				"the store needs longer to count on its new members, let the command in membership.settled wait for that",
				o.summary(), o.LastingFault.ID, story.Fault(*o.LastingFault)))
		case o.LastingFault != nil:
			unexplained = append(unexplained, fmt.Sprintf("%s, which may be a late effect of %s (%s): "+
				"run again without that kind of fault",
				o.summary(), o.LastingFault.ID, story.Fault(*o.LastingFault)))
		case c.overloadExplains(o):
			doubtKind = doubt.Overloaded
			doubts = append(doubts[:0], o.summary()+", but the machine that ran the test was overloaded")
		default:
			violations = append(violations, o)
			found.Add(Outage, -o.failures, func() harness.Anomaly { return o.explain(c.claim, c.history) })
			if summary == "" {
				summary = o.summary()
			}
		}
	}

	if n := found.Counts[Outage]; n > 1 {
		summary += ", and " + story.Count(n-1, "more outage", "more outages")
	}
	if slow, more := c.checkLatency(seen.timed, found); summary == "" {
		summary, doubts = slow, append(doubts, more...)
	}

	f := found.Finding(fmt.Sprintf("the claim %q with %s, in %s under faults",
		c.claim, story.Count(seen.required, "request", "requests"), story.Count(seen.underFaults, "period", "periods")),
		doubts, map[string]float64{"owed": float64(seen.required)})
	f = doubt.IfUnknown(f, doubtKind)
	f.Warnings = warnings[:min(len(warnings), 1)]
	f.Leads = leads[:min(len(leads), 3)]

	result := c.claimResultWithoutOutage(seen.checkedFaults)
	switch {
	case f.Verdict == harness.Invalid:
		f.Summary = fmt.Sprintf("%s (the claim is %s)", summary, c.claim)
		result = harness.ClaimResult{Name: claimName, Outcome: harness.ClaimViolated, Detail: f.Summary}
	case len(unexplained) > 0:
		result = claim.Undecided(claimName, unexplained[0])
	case len(warnings) > 0 && seen.hasNoFaultPassed():
		result = claim.Undecided(claimName, warnings[0])
	case len(warnings) > 0:
		result = claim.NotChecked(claimName, warnings[0])
	case result.Outcome == harness.ClaimHeld:
		f.Properties = []string{claimName}
	}

	f.Unchecked = f.Verdict == harness.Valid && result.Outcome == harness.ClaimNotChecked
	f.Claims = []harness.ClaimResult{result}
	if c.claim.toleratesZoneLoss {
		f.Claims = append(f.Claims, c.zoneClaimResult(result, violations))
	}
	return f
}

// claimResultWithoutOutage returns the result of the claim if there was no outage.
func (c *availabilityCheck) claimResultWithoutOutage(checked map[string]bool) harness.ClaimResult {
	faults := claim.CaseCounter{Name: claimName, Singular: "fault", Plural: "faults"}
	for _, w := range c.faults {
		switch {
		case checked[w.Fault.ID]:
			faults.Pass()
		case w.IsStopOrSymmetricCut() && w.LastConfirmedActive <= w.From+c.plan.Terms.TimeLimits.Notice:
			faults.Exempt(exemption.ShortFault)
		default:
			faults.Exempt(exemption.NoServiceClaimed)
		}
	}
	return faults.Result("partition, pause or kill a minority for longer than notice")
}

// checkLatency collects the slow requests if there are more than the percentile allows. Chance
// alone may make a sample exceed that share, so the limit is three standard deviations above it.
func (c *availabilityCheck) checkLatency(
	periods []batch.Requests, found *finding.Collector,
) (summary string, doubts []string) {
	if c.claim.percentile == 0 {
		return "", nil
	}

	isSlow := func(r batch.Request) bool { return r.Latency() > c.claim.latency }
	isUnexcused := func(r batch.Request) bool {
		return isSlow(r) && !c.overloads.overlap(r.Inv.Time, r.Done.Time, false)
	}
	var required, slow, unexcused int
	for _, requests := range periods {
		required += requests.Count()
		slow += requests.Where(isSlow).Count()
		unexcused += requests.Where(isUnexcused).Count()
	}

	expected := float64(required) * (1 - c.claim.percentile/100)
	limit := int(expected + 3*math.Sqrt(expected) + 1)
	if slow <= limit {
		return "", nil
	}
	summary = fmt.Sprintf("%d of %d requests took longer than %v", slow, required, c.claim.latency)
	if unexcused <= limit {
		return "", []string{summary + ", but the machine that ran the test was overloaded"}
	}

	for _, requests := range periods {
		for r := range requests.Where(isUnexcused).All() {
			found.Add(SlowRequest, -int(r.Latency().Microseconds()), func() harness.Anomaly { return c.explainSlow(r) })
		}
	}
	return summary, nil
}

func (c *availabilityCheck) explainSlow(r batch.Request) harness.Anomaly {
	return harness.Anomaly{
		Key: r.Inv.Key,
		Ops: []int{r.Inv.Index, r.Done.Index},
		Story: []string{fmt.Sprintf("%s, called at %s, took %v on a node that had to serve.",
			story.Subject(c.history.Invocation(r)), story.Time(r.Inv.Time), r.Latency().Round(time.Millisecond))},
	}
}
