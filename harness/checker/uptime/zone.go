package uptime

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/history/batch"
)

// isLossWithinOtherZone reports whether all nodes that n cannot count on are in one other zone.
func (s steadyPeriod) isLossWithinOtherZone(p harness.Plan, n harness.NodeID) bool {
	zones := p.Terms.Zones.Among(s.UnreachableFrom(n))
	return len(zones) == 1 && zones[0] != p.Terms.Zones.Of(n)
}

// testedWholeZoneLoss reports whether one of the requests went to a node that lacked exactly one
// zone.
func (s steadyPeriod) testedWholeZoneLoss(p harness.Plan, requests batch.Requests) bool {
	return slices.ContainsFunc(s.Members, func(n harness.NodeID) bool {
		gone := s.UnreachableFrom(n)
		return s.isLossWithinOtherZone(p, n) &&
			len(gone) == len(p.Terms.Zones.In(p.Terms.Zones.Of(gone[0]), s.Members)) &&
			requests.Contains(func(r batch.Request) bool { return r.Inv.Node == n })
	})
}

// zoneClaimResult returns the result of away=zone. whole is the result of the entire availability
// claim, and outages are the outages that violate that claim.
func (c *availabilityCheck) zoneClaimResult(whole harness.ClaimResult, outages []outage) harness.ClaimResult {
	periods := claim.CaseCounter{Name: zoneClaimName, Singular: "period", Plural: "periods"}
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
	case whole.Outcome == harness.ClaimViolated || whole.Undecided:
		return claim.NotChecked(result.Name, "availability has not held")
	case lost:
		return claim.NotChecked(result.Name, whole.Detail)
	}
	return claim.NotChecked(result.Name,
		"no zone was lost for long enough: pass --zones, and --nemesis partition=zone or kill=zone")
}
