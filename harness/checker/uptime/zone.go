package uptime

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/history/batch"
)

// unreachableNodes returns the nodes that n cannot count on in the period.
func (s steadyPeriod) unreachableNodes(nodes []harness.NodeID, n harness.NodeID) []harness.NodeID {
	return slices.DeleteFunc(slices.Clone(nodes), func(m harness.NodeID) bool {
		return s.reach.CanReach(n, m) && !slices.Contains(s.absentNodes, m)
	})
}

// isLossWithinOtherZone reports whether all nodes that n cannot count on are in one other zone.
func (s steadyPeriod) isLossWithinOtherZone(p harness.Plan, n harness.NodeID) bool {
	zones := p.Terms.Zones.Among(s.unreachableNodes(p.Nodes, n))
	return len(zones) == 1 && zones[0] != p.Terms.Zones.Of(n)
}

// testedWholeZoneLoss reports whether one of the requests went to a node that lacked exactly one
// zone.
func (s steadyPeriod) testedWholeZoneLoss(p harness.Plan, requests batch.Requests) bool {
	return slices.ContainsFunc(p.Nodes, func(n harness.NodeID) bool {
		gone := s.unreachableNodes(p.Nodes, n)
		return s.isLossWithinOtherZone(p, n) &&
			len(gone) == len(p.Terms.Zones.In(p.Terms.Zones.Of(gone[0]), p.Nodes)) &&
			requests.Contains(func(r batch.Request) bool { return r.Inv.Node == n })
	})
}

// zoneClaimResult returns the result of away=zone. whole is the result of the entire availability
// claim, and outages are the outages that violate that claim.
func (c *availabilityCheck) zoneClaimResult(whole harness.ClaimResult, outages []outage) harness.ClaimResult {
	periods := claim.CaseCounter{Name: claimName + " without a zone", Singular: "period", Plural: "periods"}
	for _, o := range outages {
		if o.testedWholeZoneLoss(c.plan, o.failed) {
			periods.Violate()
		}
	}

	lost := false
	for _, s := range c.periods {
		if !s.testedWholeZoneLoss(c.plan, s.requiredRequests(c.requests, c.claim, c.plan)) {
			continue
		}
		lost = true
		if whole.Outcome == harness.ClaimHeld {
			periods.Pass()
		}
	}

	result := periods.Result("")
	switch {
	case result.Outcome != harness.ClaimNotChecked:
		return result
	case whole.Outcome != harness.ClaimHeld && !whole.Unexercised:
		return claim.NotExercised(result.Name, "availability has not held")
	case lost:
		return claim.NotExercised(result.Name, whole.Detail)
	}
	return claim.NotExercised(result.Name,
		"no zone was lost for long enough: pass --zones, and --nemesis partition=zone or kill=zone")
}
