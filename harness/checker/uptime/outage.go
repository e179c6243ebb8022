package uptime

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
)

const (
	// failuresMin is the fewest failed requests that make an outage.
	failuresMin = 3
	// A node has a partial outage if at least partialOutageFailuresMin of its last
	// partialOutageWindow requests failed.
	partialOutageWindow, partialOutageFailuresMin = 20, 2
	// Partial outages count only for a class of requests that is reliable: before the first fault
	// there were at least baselineRequestsMin such requests, and at most the share
	// baselineFailureShareMax of them failed.
	baselineFailureShareMax, baselineRequestsMin = 0.02, 20
	// If requests often fail even without faults, a node counts as down only after
	// consecutiveFailuresMin failures in a row, or if it served nothing and one failure took at
	// least hangMin.
	consecutiveFailuresMin, hangMin = 20, time.Second
	// sustainedMin is how far into a period failures must last to be a violation by themselves. If
	// the store's time to notice a fault is longer, that time applies instead, which leaves room
	// for a second election.
	sustainedMin = 3 * time.Second
)

// An outage is a period in which some nodes kept failing requests that they had to serve.
type outage struct {
	steadyPeriod
	class              string // "read", "write", or "request" for both
	nodes              []harness.NodeID
	failed             batch.Requests
	failures, attempts int
}

// A requestStream is the reads or the writes of one node.
type requestStream struct {
	node  harness.NodeID
	class string
}

func streamOf(r batch.Request) requestStream {
	if r.Inv.Changes {
		return requestStream{r.Inv.Node, "write"}
	}
	return requestStream{r.Inv.Node, "read"}
}

// outageIn returns the outage of a period, if it has one.
func (c *availabilityCheck) outageIn(s steadyPeriod, required batch.Requests) (o outage, found bool) {
	asked, failures := make(map[requestStream]int), make(map[requestStream]int)
	for r := range required.All() {
		asked[streamOf(r)]++
		if !r.Served() {
			failures[streamOf(r)]++
		}
	}

	down := make(map[requestStream]bool)
	o.failed = required.Where(func(r batch.Request) bool { return !r.Served() && down[streamOf(r)] })
	o.steadyPeriod = s
	for _, n := range s.Members {
		for _, class := range []string{"write", "read"} {
			current := requestStream{n, class}
			own := required.Where(current.has)
			if failures[current] == 0 || !c.hadServedSinceRestart(current, s) {
				continue
			}
			if !c.stillFails(own, class) && (len(s.Faults) > 0 || !c.failsBeyondRecoveryTime(own)) {
				continue
			}
			if o.class != "" && o.class != class {
				class = "request"
			}
			o.class, o.nodes = class, slices.Compact(append(o.nodes, n))
			o.failures, o.attempts = o.failures+failures[current], o.attempts+asked[current]
			down[current] = true
		}
	}
	return o, o.failures >= failuresMin
}

func (s requestStream) has(r batch.Request) bool { return streamOf(r) == s }

func hasFailed(r batch.Request) bool { return !r.Served() }

// stillFails reports whether the requests of a stream show no recovery by the end of their period.
func (c *availabilityCheck) stillFails(own batch.Requests, class string) bool {
	firstServed, hasServed := own.Where(batch.Request.Served).First()
	if !c.reliable[class] {
		hung := !hasServed && own.Contains(func(r batch.Request) bool { return r.Latency() >= hangMin })
		return hung || failuresAmongLast(consecutiveFailuresMin, own) == consecutiveFailuresMin
	}

	// Failures that only precede the first success are a late recovery, not a partial outage.
	later := own.Where(func(r batch.Request) bool { return r.Inv.Index >= firstServed.Inv.Index })
	return !hasServed || failuresAmongLast(partialOutageWindow, later) >= partialOutageFailuresMin
}

func failuresAmongLast(n int, requests batch.Requests) (failures int) {
	for _, r := range requests.Tail(n) {
		if !r.Served() {
			failures++
		}
	}
	return failures
}

// failsBeyondRecoveryTime reports whether a stream that had served then failed for longer than a
// store may take to recover. No failover explains that in a period without faults, even if the
// stream serves again later.
func (c *availabilityCheck) failsBeyondRecoveryTime(own batch.Requests) bool {
	hasServed, failures := false, 0
	var firstFailure time.Duration
	for r := range own.All() {
		if r.Served() {
			hasServed, failures = true, 0
			continue
		}

		failures++
		if failures == 1 {
			firstFailure = r.Inv.Time
		}
		if hasServed && failures >= consecutiveFailuresMin &&
			r.Inv.Time-firstFailure >= AllowedRecoveryTime(c.plan.Terms.TimeLimits) {
			return true
		}
	}
	return false
}

// hadServedSinceRestart reports whether a stream had served before a period, and since its node's
// last restart. A node may need more peers to start than to keep running.
func (c *availabilityCheck) hadServedSinceRestart(own requestStream, s steadyPeriod) bool {
	firstServed, hasServed := c.firstServed[own]
	from := max(c.faults.LastRestart(own.node, s.From), firstServed)
	return hasServed && c.requests.Overlapping(from, s.To).Since(from).Where(own.has).Contains(batch.Request.Served)
}

// isSustained reports whether an outage lasted too long to be one slow failover.
func (o outage) isSustained(notice time.Duration) bool {
	return o.failed.Contains(func(r batch.Request) bool {
		return r.Inv.Time >= o.From+max(sustainedMin, notice)
	})
}

// lateFailureLeads returns a lead if requests failed far into a period without an outage. Clients
// whose requests hang send so few requests that one late success can pass for a recovery.
func (c *availabilityCheck) lateFailureLeads(s steadyPeriod, required batch.Requests) []harness.Lead {
	late := required.Since(s.From + max(sustainedMin, c.plan.Terms.TimeLimits.Notice))
	o := outage{steadyPeriod: s, class: "request"}
	for r := range late.All() {
		o.attempts++
		if !r.Served() && c.reliable[streamOf(r).class] {
			o.failures++
			o.nodes = append(o.nodes, r.Inv.Node)
		}
	}

	if o.failures < failuresMin || len(s.Faults) == 0 {
		return nil
	}
	o.nodes = slices.Compact(slices.Sorted(slices.Values(o.nodes)))
	return []harness.Lead{{Kind: harness.LeadSlowRecovery, Text: o.summary(), At: s.From}}
}

// FailoverTimeMax returns the time from the start of a fault after which a request that begins must
// be served, even by a store whose failover is slow.
func FailoverTimeMax(p harness.TimeLimits) time.Duration {
	return p.Notice + max(sustainedMin, p.Notice)
}

// MinFaultTimeForOutage returns how long a fault must last for an outage under it to be a violation
// by itself. A request must begin late enough and then time out, and clients whose requests hang
// begin their next request only after each timeout.
func MinFaultTimeForOutage(p harness.TimeLimits) time.Duration {
	late := FailoverTimeMax(p)
	if p.Timeout > 0 {
		late = (late + p.Timeout - 1).Truncate(p.Timeout)
	}
	return late + p.Timeout + time.Second
}

// summary says in one clause who failed, and under which faults.
func (o outage) summary() string {
	return fmt.Sprintf("%s failed %d of %s %s",
		story.Nodes(o.nodes), o.failures, story.Count(o.attempts, o.class, o.class+"s"), o.describeFaults())
}

func (s steadyPeriod) describeFaults() string {
	if len(s.Faults) == 0 {
		return "without any fault"
	}
	var names []string
	for _, w := range s.Faults {
		names = append(names, fmt.Sprintf("%s (%s)", w.Fault.ID, story.Fault(w.Fault)))
	}
	return "under " + strings.Join(names, " and ")
}

func (o outage) explain(claim Claim, h *batch.History) harness.Anomaly {
	last, _ := o.failed.Last()
	a := harness.Anomaly{
		Key: last.Inv.Key,
		Ops: []int{last.Inv.Index, last.Done.Index},
		Story: []string{
			fmt.Sprintf("From %s to %s, %s.", story.Time(o.From), story.Time(o.To), o.summary()),
			fmt.Sprintf("%s could reach %s, so by the claim %q it had to serve.",
				last.Inv.Node, story.Nodes(o.Reach.ReachableFrom(last.Inv.Node)), claim),
			fmt.Sprintf("%s, called at %s, still failed: %s.",
				story.Subject(h.Invocation(last)), story.Time(last.Inv.Time), last.Done.Error),
		},
	}

	for _, w := range o.Faults {
		a.Faults = append(a.Faults, w.Fault.ID)
	}
	return a
}

// totalOutageClass returns the class of requests that no node served in a period, although they
// were tried on all nodes that reach a majority. It returns "" if there is none.
func (c *availabilityCheck) totalOutageClass(s steadyPeriod, required batch.Requests) string {
	served, failed := make(map[string]bool), make(map[string]int)
	for r := range c.requests.Between(s.From, s.To).All() {
		served[streamOf(r).class] = served[streamOf(r).class] || r.Served()
	}

	nodes := make(map[harness.NodeID]bool)
	for r := range required.Where(hasFailed).All() {
		failed[streamOf(r).class]++
		nodes[r.Inv.Node] = true
	}

	var down []string
	for _, class := range slices.Sorted(maps.Keys(failed)) {
		if !served[class] && len(nodes) > len(c.plan.Layout.ClientNodes(c.plan.Nodes))/2 {
			down = append(down, class)
		}
	}
	return strings.Join(down, " or ")
}
