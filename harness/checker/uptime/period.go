package uptime

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// requestsWithoutScans returns the requests of a history, in the order of their invocations. It
// omits scans, which may need every node: the claim is about keys.
func requestsWithoutScans(h *batch.History) batch.Requests {
	return h.Requests().Ended().Where(func(r batch.Request) bool { return !r.Inv.IsScan })
}

// A steadyPeriod applies claims to a period of the timeline.
type steadyPeriod struct{ timeline.SteadyPeriod }

// warmUp is how long clients may take to start and connect.
const warmUp = time.Second

func steadyPeriods(p harness.Plan, h []harness.Op, requests batch.Requests) (all []steadyPeriod) {
	last, _ := requests.Last()
	limits := p.Terms.TimeLimits
	options := timeline.PeriodOptions{
		Nodes: p.Nodes, From: warmUp, To: last.Inv.Time,
		Notice: limits.Notice, Recovery: AllowedRecoveryTime(limits),
		Settle: cmp.Or(limits.Settle, harness.DefaultSettle),
		HaveServed: func(nodes []harness.NodeID, from, to time.Duration) bool {
			return hasEveryNodeServed(requests.Between(from, to), nodes)
		},
	}

	for _, s := range timeline.Attempts(h).SteadyPeriods(options) {
		all = append(all, steadyPeriod{s})
	}
	return all
}

func hasEveryNodeServed(requests batch.Requests, nodes []harness.NodeID) bool {
	silent := slices.Clone(nodes)
	for r := range requests.Where(batch.Request.Served).All() {
		silent = slices.DeleteFunc(silent, func(n harness.NodeID) bool { return n == r.Inv.Node })
		if len(silent) == 0 {
			return true
		}
	}
	return false
}

// requiredRequests returns the period's requests to nodes that must serve under a claim.
func (s steadyPeriod) requiredRequests(requests batch.Requests, c Claim, p harness.Plan) batch.Requests {
	must := make(map[harness.NodeID]bool)
	during := requests.Overlapping(s.From, s.To)
	hung := s.hungNodes(during)
	ended := during.Where(func(r batch.Request) bool {
		return r.Done.Time <= s.To && (r.Inv.Time >= s.From || hung[r.Inv.Node] && !r.Served())
	})

	return ended.Where(func(r batch.Request) bool {
		n := r.Inv.Node
		if _, known := must[n]; !known {
			must[n] = s.mustServe(n, c, p)
		}
		return must[n]
	})
}

// mustServe reports whether a node reaches as many nodes as the claim requires. If the nodes have
// roles, it must reach that many in each role, except that a gateway needs no other gateway.
func (s steadyPeriod) mustServe(n harness.NodeID, c Claim, p harness.Plan) bool {
	if !s.CanServe(n) {
		return false
	}
	if c.toleratesZoneLoss && s.isLossWithinOtherZone(p, n) {
		c = Claim{allLiveMustServe: true, majority: c.majority, peersMin: c.peersMin}
	}

	away := s.UnreachableFrom(n)
	if len(p.Layout.Roles) == 0 {
		return c.ToleratesDownAfterChange(len(p.Nodes), len(s.Members), len(away))
	}

	return !slices.ContainsFunc(p.Layout.Roles, func(role harness.ServiceRole) bool {
		lacking := slices.DeleteFunc(slices.Clone(role.Nodes), func(other harness.NodeID) bool {
			return slices.Contains(s.Members, other) && !slices.Contains(away, other)
		})
		isNeeded := !p.Layout.IsGateway(n) || !slices.Contains(role.Nodes, n)
		return isNeeded && !c.ToleratesDown(len(role.Nodes), len(lacking))
	})
}

// hungNodes returns the nodes that served nothing in the period, and at its end had left a request
// unanswered for [hangMin]. For these nodes, the requests that began before the period and failed in
// it count too, because a period may be too short for a request to begin and time out within it.
func (s steadyPeriod) hungNodes(requests batch.Requests) map[harness.NodeID]bool {
	served, stalled := make(map[harness.NodeID]bool), make(map[harness.NodeID]bool)
	for r := range requests.Since(s.From).All() {
		switch n := r.Inv.Node; {
		case r.Done.Time > s.To:
			stalled[n] = stalled[n] || r.Inv.Time <= s.To-hangMin
		case r.Served():
			served[n] = true
		}
	}

	maps.DeleteFunc(stalled, func(n harness.NodeID, _ bool) bool { return served[n] })
	return stalled
}
