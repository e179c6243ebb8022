package runner

import (
	"slices"

	"cartwheel/harness"
)

// A futureNodeCluster is a cluster whose partitions and packet faults can name a node that is added
// or removed while they are active.
type futureNodeCluster interface {
	harness.Resizer
	Expect(n harness.NodeID)
}

// extendLinksToAddedNodes extends a partition or packet fault to the nodes that membership changes
// have added or may add before the fault ends. If a packet fault names nodes but no links,
// extendLinksToAddedNodes gives it the links between those nodes and all others.
func (r *loadPhase) extendLinksToAddedNodes(f *harness.Fault) {
	if !f.Does(harness.BlocksLinks) && f.Shape == nil || f.OfClients() {
		return
	}

	nodes := slices.Clone(r.nodes)
	if c, ok := r.opts.Cluster.(futureNodeCluster); ok {
		for _, g := range r.recording.Plan.Schedule {
			coming := g.Spare != "" && g.Start < f.Stop && (f.Start < g.Stop || r.isFaultOrRecoveryPending(g))
			here := slices.Contains(c.Spares(), g.Spare) || slices.Contains(f.Nodes, g.Spare)
			if (coming || here) && !slices.Contains(nodes, g.Spare) {
				c.Expect(g.Spare)
				if !(harness.Fault{Links: f.Links}).Affects(g.Spare) {
					f.Links = linksWithAddedNode(*f, nodes, g.Spare)
				}
				nodes = append(nodes, g.Spare)
			}
		}
	}

	if len(f.Links) == 0 && (f.Shape != nil || len(nodes) > len(r.nodes)) {
		for _, a := range f.Nodes {
			for _, b := range nodes {
				if !slices.Contains(f.Nodes, b) {
					f.Links = append(f.Links, linksBothWays(a, b)...)
				}
			}
		}
	}
}

// linksWithAddedNode returns a fault's links, extended to an added node. The added node gets the
// same links as the least affected node, which puts it on the larger side of a partition.
func linksWithAddedNode(f harness.Fault, nodes []harness.NodeID, added harness.NodeID) []harness.Link {
	affected := map[harness.NodeID]int{}
	for _, l := range f.Links {
		affected[l.From]++
		affected[l.To]++
	}

	for _, n := range f.Nodes { // breaks a tie between equal sides
		affected[n]++
	}

	like := slices.MinFunc(nodes, func(a, b harness.NodeID) int { return affected[a] - affected[b] })
	links := slices.Clone(f.Links)
	for _, l := range f.Links {
		switch like {
		case l.From:
			links = append(links, harness.Link{From: added, To: l.To})
		case l.To:
			links = append(links, harness.Link{From: l.From, To: added})
		}
	}

	if len(f.Nodes) == 0 && len(f.Links) == len(nodes)*(len(nodes)-1) { // a fault on all links
		links = append(links, linksBothWays(like, added)...)
	}
	return links
}

func linksBothWays(a, b harness.NodeID) []harness.Link {
	return []harness.Link{{From: a, To: b}, {From: b, To: a}}
}
