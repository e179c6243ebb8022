package uptime

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/timeline"
	"cartwheel/internal/checker/calls"
)

// requestsOf returns the requests of a history, in the order of their invocations. It omits scans,
// which may need every node: the claim is about keys.
func requestsOf(h []harness.Op) []calls.Call {
	return slices.DeleteFunc(calls.Requests(h), func(r calls.Call) bool {
		return r.Inv.Page != nil
	})
}

// since returns the requests that began at a time or later.
func since(all []calls.Call, from time.Duration) []calls.Call {
	first, _ := slices.BinarySearchFunc(all, from, func(r calls.Call, t time.Duration) int {
		return int(r.Inv.Time - t)
	})
	return all[first:]
}

// between returns the requests that began and ended in an interval.
func between(all []calls.Call, from, to time.Duration) (within []calls.Call) {
	for _, r := range since(all, from) {
		if r.Inv.Time > to {
			break
		}
		if r.Done.Time <= to {
			within = append(within, r)
		}
	}
	return within
}

// A period is a time in which the same faults were active, and the store had time to notice them.
type period struct {
	from, to time.Duration
	faults   []timeline.Window
	reach    *timeline.Reach

	// after is an earlier fault whose effects last beyond its heal, or nil. Such a fault may
	// explain an outage.
	after *harness.Fault
	away  []harness.NodeID // nodes that such faults may have taken out of service
}

// noteEarlier notes the lasting effects of a fault that was healed before the period.
func (s *period) noteEarlier(f harness.Fault) {
	removes := f.Does(harness.ChangesMembers) || f.LeavesDamage() ||
		f.DiskLoss() != harness.NoDiskLoss
	if removes || f.Does(harness.SkewsClocks) {
		s.after = &f
	}
	for _, n := range f.Nodes {
		if removes && !slices.Contains(s.away, n) {
			s.away = append(s.away, n)
		}
	}
}

// warmUp is how long clients may take to start and connect.
const warmUp = time.Second

// periodsOf returns the steady periods of a run in which it is clear who reaches whom.
func periodsOf(p harness.Plan, h []harness.Op, requests []calls.Call, recovery time.Duration,
) (all []period) {
	t := timeline.New(p.Nodes, h)
	end := requests[len(requests)-1].Inv.Time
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
		s, clear := period{from: max(change, warmUp), to: end}, true
		for _, w := range t.Windows {
			switch {
			case w.To <= change:
				s.noteEarlier(w.Fault)
				if !allServed(requests, p.Nodes, w.To, change) {
					s.from = max(s.from, w.To+recovery)
				}
			case w.From > change:
				s.to = min(s.to, w.Begun)
			default:
				s.from, s.to = max(s.from, w.From+p.Terms.Pace.Notice), min(s.to, w.HeldTill)
				s.faults, clear = append(s.faults, w), clear && hasClearReach(w.Fault)
			}
		}
		if s.from >= s.to || !clear {
			continue
		}
		s.reach = t.During(s.from, s.to)
		// Where two nodes reach a third but not each other, no store says who must serve.
		tangled := slices.ContainsFunc(p.Nodes, func(n harness.NodeID) bool {
			return !s.reach.Isolated(n)
		})
		if !s.reach.Uncertain && !tangled {
			all = append(all, s)
		}
	}
	return all
}

// hasClearReach reports whether a fault only stops nodes, or blocks links in both directions.
func hasClearReach(f harness.Fault) bool {
	oneWay := func(l harness.Link) bool {
		return !slices.Contains(f.Links, harness.Link{From: l.To, To: l.From})
	}
	return f.Does(harness.BlocksLinks|harness.FreezesNodes|harness.KillsNodes) &&
		!slices.ContainsFunc(f.Links, oneWay)
}

// allServed reports whether every node served a request in an interval, which shows that the
// cluster had recovered.
func allServed(requests []calls.Call, nodes []harness.NodeID, from, to time.Duration) bool {
	served := make(map[harness.NodeID]bool)
	for _, r := range since(requests, from) {
		if r.Inv.Time > to || len(served) == len(nodes) {
			break
		}
		if r.Served() && r.Done.Time <= to {
			served[r.Inv.Node] = true
		}
	}
	return len(served) == len(nodes)
}

// owed returns the period's requests to nodes that must serve under a claim.
func (s period) owed(requests []calls.Call, c Claim, p harness.Plan) []calls.Call {
	must := make(map[harness.NodeID]bool)
	all := append(s.hung(requests), between(requests, s.from, s.to)...)
	return slices.DeleteFunc(all, func(r calls.Call) bool {
		n := r.Inv.Node
		if _, known := must[n]; !known {
			must[n] = s.mustServe(n, c, p)
		}
		return !must[n]
	})
}

// mustServe reports whether a node reaches as many nodes as the claim requires. If the nodes have
// roles, it must reach that many in each role, except that a gateway needs no other gateway.
func (s period) mustServe(n harness.NodeID, c Claim, p harness.Plan) bool {
	if slices.Contains(s.away, n) {
		return false
	}
	if c.zone && s.lacksOneZone(p, n) {
		c = Claim{majority: c.majority}
	}
	if len(p.Layout.Roles) == 0 {
		return s.reach.MustServe(n, c.need(len(p.Nodes))+len(s.away), false)
	}

	for _, role := range p.Layout.Roles {
		reached := slices.DeleteFunc(slices.Clone(role.Nodes), func(other harness.NodeID) bool {
			return !s.reach.Hears(n, other) || slices.Contains(s.away, other)
		})
		needed := !p.Layout.IsGateway(n) || !slices.Contains(role.Nodes, n)
		if needed && len(reached) < c.need(len(role.Nodes)) {
			return false
		}
	}
	return s.reach.MustServe(n, 1, false)
}

// hung returns requests that began before the period and failed in it. These count only for a node
// that served nothing in the period, and at its end had left a later request unanswered for
// [hangMin]. A period may be too short for a request to begin and time out within it.
func (s period) hung(requests []calls.Call) (failed []calls.Call) {
	served, stalled := make(map[harness.NodeID]bool), make(map[harness.NodeID]bool)
	for _, r := range requests {
		switch n := r.Inv.Node; {
		case r.Inv.Time > s.to || r.Done.Time < s.from:
		case r.Done.Time > s.to:
			stalled[n] = stalled[n] || s.from <= r.Inv.Time && r.Inv.Time <= s.to-hangMin
		case r.Served():
			served[n] = served[n] || r.Inv.Time >= s.from
		case r.Inv.Time < s.from:
			failed = append(failed, r)
		}
	}
	return slices.DeleteFunc(failed, func(r calls.Call) bool {
		return served[r.Inv.Node] || !stalled[r.Inv.Node]
	})
}
