package uptime

import (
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

// A steadyPeriod is a time in which the same faults were active, and the store had time to notice
// them.
type steadyPeriod struct {
	from, to time.Duration
	faults   []timeline.Window
	reach    *timeline.Reach

	// lastingFault is an earlier fault whose effects last beyond its heal, or nil. Such a fault may
	// explain an outage.
	lastingFault *harness.Fault
	absentNodes  []harness.NodeID // nodes that such faults may have taken out of service
}

// noteLastingEffects notes the lasting effects of a fault that was healed before the period.
func (s *steadyPeriod) noteLastingEffects(f harness.Fault) {
	removes := f.Does(harness.ChangesMembers) || f.LeavesDamage() || f.DiskLoss() != harness.NoDiskLoss
	if removes || f.Does(harness.SkewsClocks) {
		s.lastingFault = &f
	}
	for _, n := range f.Nodes {
		if removes && !slices.Contains(s.absentNodes, n) {
			s.absentNodes = append(s.absentNodes, n)
		}
	}
}

// warmUp is how long clients may take to start and connect.
const warmUp = time.Second

// steadyPeriods returns the steady periods of a run in which it is clear who reaches whom.
func steadyPeriods(
	p harness.Plan, h []harness.Op, requests batch.Requests, recovery time.Duration,
) (all []steadyPeriod) {
	t := timeline.New(p.Nodes, h)
	last, _ := requests.Last()
	end := last.Inv.Time
	changes := []time.Duration{0}
	for _, w := range t.Windows {
		changes = append(changes, w.From, w.To)
	}

	for _, op := range h { // nothing is checked after a fault that went wrong
		if op.Evidence != nil && len(op.Evidence.Problems) > 0 && !op.Evidence.Missed {
			end = min(end, op.Fault.Start)
		}
	}

	slices.Sort(changes)
	for _, change := range slices.Compact(changes) {
		s, clear := steadyPeriod{from: max(change, warmUp), to: end}, true
		for _, w := range t.Windows {
			switch {
			case w.To <= change:
				s.noteLastingEffects(w.Fault)
				if w.To+recovery > s.from && !hasEveryNodeServed(requests, p.Nodes, w.To, change) {
					s.from = w.To + recovery
				}
			case w.From > change:
				s.to = min(s.to, w.Begun)
			default:
				s.from, s.to = max(s.from, w.From+p.Terms.TimeLimits.Notice), min(s.to, w.LastConfirmedActive)
				s.faults, clear = append(s.faults, w), clear && isStopOrSymmetricCut(w.Fault)
			}
		}

		if s.from >= s.to || !clear {
			continue
		}
		s.reach = t.During(s.from, s.to)

		// Where two nodes reach a third but not each other, no store says who must serve.
		tangled := slices.ContainsFunc(p.Nodes, func(n harness.NodeID) bool { return !s.reach.Isolated(n) })
		if !s.reach.Uncertain && !tangled {
			all = append(all, s)
		}
	}
	return all
}

// isStopOrSymmetricCut reports whether a fault only stops nodes, or blocks links in both
// directions.
func isStopOrSymmetricCut(f harness.Fault) bool {
	oneWay := func(l harness.Link) bool {
		return !slices.Contains(f.Links, harness.Link{From: l.To, To: l.From})
	}
	return f.Does(harness.BlocksLinks|harness.FreezesNodes|harness.KillsNodes) &&
		!slices.ContainsFunc(f.Links, oneWay)
}

// hasEveryNodeServed reports whether every node served a request in an interval, which shows that
// the cluster had recovered.
func hasEveryNodeServed(requests batch.Requests, nodes []harness.NodeID, from, to time.Duration) bool {
	served := make(map[harness.NodeID]bool)
	for r := range requests.Between(from, to).All() {
		if len(served) == len(nodes) {
			break
		}
		if r.Served() {
			served[r.Inv.Node] = true
		}
	}
	return len(served) == len(nodes)
}

// requiredRequests returns the period's requests to nodes that must serve under a claim.
func (s steadyPeriod) requiredRequests(requests batch.Requests, c Claim, p harness.Plan) batch.Requests {
	must := make(map[harness.NodeID]bool)
	during := requests.Overlapping(s.from, s.to)
	hung := s.hungNodes(during)
	ended := during.Where(func(r batch.Request) bool {
		return r.Done.Time <= s.to && (r.Inv.Time >= s.from || hung[r.Inv.Node] && !r.Served())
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
	if slices.Contains(s.absentNodes, n) {
		return false
	}
	if c.toleratesZoneLoss && s.isLossWithinOtherZone(p, n) {
		c = Claim{majority: c.majority}
	}
	if len(p.Layout.Roles) == 0 {
		return s.reach.MustServe(n, c.minReachableNodes(len(p.Nodes))+len(s.absentNodes), false)
	}

	for _, role := range p.Layout.Roles {
		reached := slices.DeleteFunc(slices.Clone(role.Nodes), func(other harness.NodeID) bool {
			return !s.reach.CanReach(n, other) || slices.Contains(s.absentNodes, other)
		})
		needed := !p.Layout.IsGateway(n) || !slices.Contains(role.Nodes, n)
		if needed && len(reached) < c.minReachableNodes(len(role.Nodes)) {
			return false
		}
	}
	return s.reach.MustServe(n, 1, false)
}

// hungNodes returns the nodes that served nothing in the period, and at its end had left a request
// unanswered for [hangMin]. For these nodes, the requests that began before the period and failed in
// it count too, because a period may be too short for a request to begin and time out within it.
func (s steadyPeriod) hungNodes(requests batch.Requests) map[harness.NodeID]bool {
	served, stalled := make(map[harness.NodeID]bool), make(map[harness.NodeID]bool)
	for r := range requests.Since(s.from).All() {
		switch n := r.Inv.Node; {
		case r.Done.Time > s.to:
			stalled[n] = stalled[n] || r.Inv.Time <= s.to-hangMin
		case r.Served():
			served[n] = true
		}
	}

	maps.DeleteFunc(stalled, func(n harness.NodeID, _ bool) bool { return served[n] })
	return stalled
}
