package uptime

import (
	"encoding/json"
	"slices"
	"time"

	"cartwheel/harness"
)

// An OverloadPeriod is a time in which the machine that ran the harness was short of CPU. The
// runner records a list of them as the Result of the line that ends the settle phase.
type OverloadPeriod struct {
	From time.Duration `json:"from"`
	To   time.Duration `json:"to"`
	// Severe overload can make requests fail. Any overload can make them slow.
	Severe bool `json:"severe,omitempty"`
}

type overloadPeriods []OverloadPeriod

func overloadsOf(h []harness.Op) (all overloadPeriods) {
	for _, op := range h {
		if op.Phase == harness.Settle && len(op.Result) > 0 {
			_ = json.Unmarshal(op.Result, &all) // a history from elsewhere may have anything there
		}
	}
	return all
}

// overlap reports whether the machine was overloaded at any time in an interval.
func (all overloadPeriods) overlap(from, to time.Duration, severely bool) bool {
	return slices.ContainsFunc(all, func(o OverloadPeriod) bool {
		return o.From <= to && from <= o.To && (o.Severe || !severely)
	})
}

// overloadExplains reports whether a severe overload may have caused an outage. An overload is not
// the cause if the store served all requests under it before the fault, or if it began only after
// the outage had already become a violation.
func (c *availabilityCheck) overloadExplains(o outage) bool {
	const sampling = time.Second // sampling may make an overload seem this much longer
	pace := c.plan.Terms.TimeLimits
	from := o.From - AllowedRecoveryTime(pace)
	if !c.overloads.overlap(from, o.To, true) {
		return false
	}

	if len(o.Faults) == 1 {
		earlier := c.requests.Between(from, o.Faults[0].Begun)
		if earlier.Count() >= baselineRequestsMin && !earlier.Contains(hasFailed) {
			from = max(from, min(o.From, o.Faults[0].From+sampling))
		}
	}

	calm := o.steadyPeriod
	for _, overload := range c.overloads {
		if overload.Severe && overload.To >= from {
			calm.To = min(calm.To, overload.From)
		}
	}

	if calm.To <= calm.From {
		return true
	}
	before, found := c.outageIn(calm, calm.requiredRequests(c.requests, c.claim, c.plan))
	return !found || !before.isSustained(pace.Notice)
}

// WasOverloadedSince reports whether the machine was severely overloaded from a time until the end
// of the load, and for long enough to keep a store from catching up with its clients' retries.
func WasOverloadedSince(h []harness.Op, from time.Duration) bool {
	const least, slack = 10 * time.Second, 2 * time.Second
	i := slices.IndexFunc(h, func(op harness.Op) bool { return op.Phase == harness.Settle })
	return i >= 0 && slices.ContainsFunc(overloadsOf(h[i:]), func(o OverloadPeriod) bool {
		return o.Severe && o.To-o.From >= least && o.From <= from && o.To >= h[i].Time-slack
	})
}

// WasOverloadedBetween reports whether the machine was severely overloaded for most of an interval.
func WasOverloadedBetween(h []harness.Op, from, to time.Duration) bool {
	var overloaded time.Duration
	for _, o := range overloadsOf(h) {
		if o.Severe {
			overloaded += max(0, min(to, o.To)-max(from, o.From))
		}
	}
	return overloaded > (to-from)/2
}
