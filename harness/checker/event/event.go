package event

import (
	"context"
	"slices"
	"sort"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/timeline"
)

// Hinted is the event that a fallback node stored a write for an unreachable owner (section 4.6 of
// the paper).
func Hinted() harness.Event {
	return harness.Event{
		Name:   "a write was hinted",
		PerKey: true,
		Count: func(h []harness.Op) int {
			return countCompletions(h, func(op harness.Op) bool {
				if !op.IsWrite() || op.Kind != harness.OK || op.Meta == nil {
					return false
				}
				return op.Meta.Hinted > 0 || slices.ContainsFunc(op.Meta.Replies,
					func(r harness.Reply) bool { return r.For != "" && r.For != r.Node && r.State == "ok" })
			})
		},
		Needs: func(p harness.Plan) bool { return SeparatesNodes(p) && !p.Write.Strict },
	}
}

// SeparatesNodes reports whether a plan is certain to keep some nodes from communicating for longer
// than a request's timeout. Partitions do, and so do kills and pauses that leave a node running.
// Degraded links and disk faults may not, and clock skew never does.
func SeparatesNodes(p harness.Plan) bool {
	return slices.ContainsFunc(p.Schedule, func(f harness.Fault) bool {
		return PartitionsNodes(f) ||
			f.Does(harness.FreezesNodes|harness.KillsNodes) && (f.Role != nil || len(f.Nodes) < len(p.Nodes))
	})
}

// PartitionsNodes reports whether a fault is a partition between nodes, rather than between
// clients and nodes.
func PartitionsNodes(f harness.Fault) bool {
	return f.Does(harness.BlocksLinks) && !f.OfClients()
}

// ClientPartitioned is the event that a request failed while its client was partitioned from the
// node. It shows that the partition affected real requests.
func ClientPartitioned() harness.Event {
	return harness.Event{
		Name:   "a partition made a client's request fail",
		PerKey: true,
		Count: func(h []harness.Op) int {
			faults := timeline.Windows(h)
			return countCompletedCalls(h, func(inv, done harness.Op) bool {
				return done.Kind != harness.OK && slices.ContainsFunc(faults, func(w timeline.Window) bool {
					return w.Fault.OfClients() && w.Overlaps(inv.Time, inv.Time) &&
						slices.ContainsFunc(w.Fault.Links, func(l harness.Link) bool {
							return l.From == inv.Node || l.To == inv.Node
						})
				})
			})
		},
		Needs: func(p harness.Plan) bool {
			return slices.ContainsFunc(p.Schedule, harness.Fault.OfClients)
		},
	}
}

// SiblingsMerged is the event that a client reconciled concurrent versions (section 4.4): an
// acknowledged put used the context of a response with two or more live siblings.
func SiblingsMerged() harness.Event {
	return harness.Event{
		Name:   "a client merged siblings",
		PerKey: true,
		Count: func(h []harness.Op) int {
			return countInIndex(h, func(x *index.Index) int {
				n := 0
				for _, k := range x.Keys {
					for _, w := range k.Writes {
						if w.Acked() && !w.Tombstone && w.From != index.None && k.Answers[w.From].Live > 1 {
							n++
						}
					}
				}
				return n
			})
		},
		Needs: func(p harness.Plan) bool { return p.Concurrency > 1 },
	}
}

// MinorityAck is the event that the smaller side of an active partition stored and acknowledged a
// write on its own. It shows that the store stayed writeable (section 2.3). The event is not
// required if another fault affects that side at the same time. Nor is it required during a
// membership tour, which keeps adding nodes that may reach both sides.
func MinorityAck() harness.Event {
	return harness.Event{
		Name:   "a cut-off minority acknowledged a write",
		PerKey: true,
		Count: func(h []harness.Op) int {
			all, requests := timeline.InitialNodes(h), calls.OfClients(h)
			counted := make(map[calls.Call]bool) // partitions may overlap
			for _, w := range timeline.Windows(h) {
				side := timeline.Minority(w.Fault, all)
				first := sort.Search(len(requests), func(i int) bool { return requests[i].Inv.Time >= w.From })
				for _, c := range requests[first:] {
					if c.Inv.Time > w.LastConfirmedActive {
						break
					}
					if c.Inv.IsWrite() && c.Done.Kind == harness.OK && c.Done.Time <= w.LastConfirmedActive &&
						slices.Contains(side, c.Inv.Node) && isStoredOnlyOn(*c.Done, side) {
						counted[c] = true
					}
				}
			}
			return len(counted)
		},
		Needs: func(p harness.Plan) bool {
			tours := slices.ContainsFunc(p.Schedule, func(f harness.Fault) bool {
				return f.Kind == "membership" && strings.HasPrefix(f.Name, "tour")
			})
			return !p.Write.Strict && !tours && slices.ContainsFunc(p.Schedule, func(f harness.Fault) bool {
				side := timeline.Minority(f, p.Nodes)
				return side != nil && !slices.ContainsFunc(p.Schedule,
					func(g harness.Fault) bool { return g.ID != f.ID && mayInterfere(g, f, side) })
			})
		},
	}
}

// faultEndDelayMax is how much later than planned a fault may end on a busy machine.
const faultEndDelayMax = 10 * time.Second

// mayInterfere reports whether fault g may overlap fault f, and either affects one of the nodes or
// changes the membership.
func mayInterfere(g, f harness.Fault, nodes []harness.NodeID) bool {
	affected := slices.ContainsFunc(nodes, func(n harness.NodeID) bool {
		return slices.Contains(g.Nodes, n) ||
			slices.ContainsFunc(g.Links, func(l harness.Link) bool { return l.From == n || l.To == n })
	})
	late := faultEndDelayMax
	if g.Kind == f.Kind {
		late = 0 // faults of one kind run one after the other
	}
	return g.Start < f.Stop+late && f.Start < g.Stop+late &&
		(affected || g.Role != nil || g.Does(harness.ChangesMembers))
}

// isStoredOnlyOn reports whether no node outside nodes is known to have stored the write.
func isStoredOnlyOn(done harness.Op, nodes []harness.NodeID) bool {
	return done.Meta == nil || !slices.ContainsFunc(done.Meta.Replies, func(r harness.Reply) bool {
		return r.State == "ok" && !slices.Contains(nodes, r.Node)
	})
}

// Repaired is the event that read repair updated a replica (section 5).
func Repaired() harness.Event {
	return harness.Event{
		Name:   "a read repaired a replica",
		PerKey: true,
		Count: func(h []harness.Op) int {
			return countCompletions(h, func(op harness.Op) bool {
				return op.F == harness.Get && op.Meta != nil &&
					(op.Meta.Repairs > 0 || slices.ContainsFunc(op.Meta.Replies, func(r harness.Reply) bool {
						return r.State == "repaired"
					}))
			})
		},
		Needs: func(p harness.Plan) bool {
			// If every read asks all owners, one copy is enough, and blocking repair has nothing to do.
			readsAll := p.Read.Repair == "blocking" && p.Read.R == p.Store.ReplicasOrDefault()
			return SeparatesNodes(p) && p.Read.Repair != "none" && !readsAll
		},
	}
}

// StaleRead is the event that a get missed a write that was acknowledged before the get began. It
// must not occur with strict quorums. A run with R = W = 1 needs it, to show that the test can
// detect stale reads.
func StaleRead() harness.Event {
	return harness.Event{
		Name:   "a read missed an acknowledged write",
		PerKey: true,
		Count:  func(h []harness.Op) int { return countInIndex(h, causality.StaleReads) },
	}
}

// countCompletions counts the client completions that satisfy match.
func countCompletions(h []harness.Op, match func(harness.Op) bool) int {
	n := 0
	for _, op := range h {
		if op.Process >= 0 && op.Kind != harness.Invoke && match(op) {
			n++
		}
	}
	return n
}

// countCompletedCalls counts the completed client operations that satisfy match.
func countCompletedCalls(h []harness.Op, match func(inv, done harness.Op) bool) int {
	n := 0
	for _, c := range calls.OfClients(h) {
		if c.Completed() && match(*c.Inv, *c.Done) {
			n++
		}
	}
	return n
}

// countInIndex applies n to the index of a history. It returns 0 if the history cannot be indexed.
func countInIndex(h []harness.Op, n func(*index.Index) int) int {
	x, err := index.Build(context.Background(), h)
	if err != nil {
		return 0
	}
	return n(x)
}
