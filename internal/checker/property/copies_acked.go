package property

import (
	"fmt"
	"slices"
	"sort"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
)

// countCopies finds the writes of a key that were acknowledged with fewer than W copies.
//
// Reads of several nodes are no snapshot, but copies only advance. So a node that lacks a write
// after the acknowledgement also lacked it then, unless a fault or a move of the key came between.
// Every node counts as a copy until it is ruled out. Under sloppy quorums none can be, because any
// node may have held a hint, which get-local need not show.
func (c *replicasCheck) countCopies(k *sampledKey) {
	claim := c.terms.Replication
	if claim.W == 0 || claim.Sloppy {
		return
	}
	for _, w := range k.acked {
		_, owners := c.ownersAt(k, w.end)
		if len(c.movesIn(w.inv.Time, w.end)) > 0 || owners == nil && c.changesMembers() {
			continue
		}
		// Owners that are not part of the run cannot be ruled out.
		holders := slices.DeleteFunc(slices.Clone(owners), func(n harness.NodeID) bool {
			return slices.Contains(c.nodes, n)
		})
		var without []*operation
		var down, faults []string
		observed := false
		for _, n := range c.nodes {
			read := c.readAfter(k, n, w)
			observed = observed || read != nil
			outside := owners != nil && !slices.Contains(owners, n)
			switch kill := c.dead(n, w.inv.Time, w.end); {
			case outside && (read == nil || isEmptyCopy(read)):
			case kill != nil:
				down = append(down, fmt.Sprintf("%s was down (%s)", n, kill.ID))
				faults = append(faults, kill.ID)
			case read != nil && c.lacks(k, read, w):
				without = append(without, read)
			default:
				holders = append(holders, n)
			}
		}
		if observed {
			c.counted++
		}
		if len(holders) >= min(claim.W, len(c.nodes)) {
			continue
		}
		c.found.Add(UnderReplicated, w.inv.Index, func() harness.Anomaly {
			for _, read := range without {
				down = append(down, k.tell(read))
			}
			had := "no node"
			if len(holders) > 0 {
				had = "only " + story.Nodes(holders)
			}
			return harness.Anomaly{
				Key: k.name, Element: w.value, Ops: lines(append(without, w)...), Faults: faults,
				Story: []string{
					fmt.Sprintf("%s of key %s was acknowledged at %s, when %s can have had it.",
						story.Subject(*w.inv), k.name, story.Time(w.end), had),
					fmt.Sprintf("The store claims W = %d%s%s.", claim.W,
						story.With(" of the owners ", story.Nodes(owners)),
						story.With(", but ", strings.Join(down, ", and "))),
				},
			}
		})
	}
}

// readAfter returns a node's first read of its copy that began after a write was acknowledged. It
// is nil if there is none, or if the node may have had the write and lost it.
func (s *samples) readAfter(k *sampledKey, n harness.NodeID, w *operation) *operation {
	reads := k.copies[n]
	i := sort.Search(len(reads), func(i int) bool { return reads[i].inv.Index > w.done.Index })
	if i == len(reads) {
		return nil
	}
	from, to := w.inv.Time, reads[i].end
	if s.mayLose(n, from, to) || s.restart(n, from, to) != nil || len(s.movesIn(from, to)) > 0 {
		return nil
	}
	return reads[i]
}
