package uptime

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/timeline"
	"cartwheel/harness/history"
)

// A request is a completed operation of a client.
type request struct {
	inv, done *harness.Op
	served    bool
}

// requestsOf returns the requests of a history, in the order of their invocations.
func requestsOf(h []harness.Op) (all []request) {
	for _, p := range history.Pairs(h) {
		if p.Completion < 0 || h[p.Invoke].Process < 0 || h[p.Completion].GivenUp {
			continue
		}
		if h[p.Invoke].Page != nil { // a scan may need every node; the claim is about keys
			continue
		}
		done := &h[p.Completion]
		mismatch := done.Kind == harness.Fail && done.Error == "" // see harness.ErrOtherValue
		all = append(all, request{&h[p.Invoke], done, done.Kind == harness.OK || mismatch})
	}
	return all
}

// between returns the requests that began and ended in an interval.
func between(all []request, from, to time.Duration) (within []request) {
	first, _ := slices.BinarySearchFunc(all, from, func(r request, t time.Duration) int {
		return int(r.inv.Time - t)
	})
	for _, r := range all[first:] {
		if r.inv.Time > to {
			break
		}
		if r.done.Time <= to {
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

	// An earlier fault whose effects outlast it, or nil. It may explain an outage.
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
func periodsOf(p harness.Plan, h []harness.Op, requests []request, recovery time.Duration,
) (all []period) {
	t := timeline.New(p.Nodes, h)
	end := requests[len(requests)-1].inv.Time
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
func allServed(requests []request, nodes []harness.NodeID, from, to time.Duration) bool {
	served := make(map[harness.NodeID]bool)
	first, _ := slices.BinarySearchFunc(requests, from, func(r request, t time.Duration) int {
		return int(r.inv.Time - t)
	})
	for _, r := range requests[first:] {
		if r.inv.Time > to || len(served) == len(nodes) {
			break
		}
		if r.served && r.done.Time <= to {
			served[r.inv.Node] = true
		}
	}
	return len(served) == len(nodes)
}

// owed returns the period's requests to nodes that must serve under a claim.
func (s period) owed(requests []request, c Claim, p harness.Plan) []request {
	must := make(map[harness.NodeID]bool)
	all := append(s.hung(requests), between(requests, s.from, s.to)...)
	return slices.DeleteFunc(all, func(r request) bool {
		n := r.inv.Node
		if _, known := must[n]; !known {
			need := c.need(len(p.Nodes))
			if c.zone && s.lacksOneZone(p, n) {
				need = Claim{majority: c.majority}.need(len(p.Nodes))
			}
			must[n] = !slices.Contains(s.away, n) && s.reach.MustServe(n, need+len(s.away), false)
		}
		return !must[n]
	})
}

// hung returns requests that began before the period and failed in it. These count only for a node
// that served nothing in the period, and at its end had left a later request unanswered for
// [hangMin]. A period may be too short for a request to begin and time out within it.
func (s period) hung(requests []request) (failed []request) {
	served, stalled := make(map[harness.NodeID]bool), make(map[harness.NodeID]bool)
	for _, r := range requests {
		switch n := r.inv.Node; {
		case r.inv.Time > s.to || r.done.Time < s.from:
		case r.done.Time > s.to:
			stalled[n] = stalled[n] || s.from <= r.inv.Time && r.inv.Time <= s.to-hangMin
		case r.served:
			served[n] = served[n] || r.inv.Time >= s.from
		case r.inv.Time < s.from:
			failed = append(failed, r)
		}
	}
	return slices.DeleteFunc(failed, func(r request) bool {
		return served[r.inv.Node] || !stalled[r.inv.Node]
	})
}
