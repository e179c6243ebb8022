package property

import (
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/exemption"
	"cartwheel/harness/finding/story"
)

// ackToReadDelayMax is how soon after an acknowledgement a read of a copy must begin to count as
// evidence for W. A later read may show a copy that background replication has made since the
// acknowledgement.
const ackToReadDelayMax = time.Second

// A quorumEvidence is what the reads of copies say about one write at the time of its
// acknowledgement.
type quorumEvidence struct {
	owners           []harness.NodeID // nil if they are not known
	holders          []harness.NodeID // the nodes that may have had the write
	maxOwnerHolders  int              // the most holders that can be owners
	readsLacking     []*operation     // the reads of copies that lack the write
	readsBefore      []*operation     // for a counter: the reads of those copies before the add
	kills            []*harness.Fault // the kills that kept nodes from receiving the write
	killDescriptions []string         // a description of each entry of kills

	confirmed         []harness.NodeID // the nodes whose copy showed the write within ackToReadDelayMax
	possibleNonOwners int              // how many of the confirmed nodes may be non-owners
	exemption         exemption.ID     // why a holder is not confirmed
}

// checkWriteQuorums finds the writes of a key that were acknowledged with fewer than W copies.
//
// Reads of several nodes happen at different times, but copies only advance. So a node that lacks a
// write after the acknowledgement also lacked the write at the acknowledgement, unless a fault or a
// move of the key came between. This inference does not hold in a store that is seen to undo
// writes, see [copySamples.mayHaveUndone].
//
// Every node is assumed to have had the write unless there is evidence that it did not. Under
// sloppy quorums there can be no such evidence, because any node may have held a hint, which
// get-local need not show.
func (c *replicasCheck) checkWriteQuorums(k *sampledKey) {
	claimed := c.terms.Replication
	if claimed.W == 0 || claimed.Sloppy {
		return
	}

	need := min(claimed.W, len(c.nodes))
	for _, w := range k.acked {
		q := c.quorumEvidenceOf(k, w)
		violated := c.checkZoneQuorums(k, w, q)
		switch {
		case q.maxOwnerHolders < need:
			c.writeQuorumCases.Violate()
			violated = fmt.Sprint(claimed.W)
		case !k.sampledSoonAfter(w):
		case len(q.confirmed)-q.possibleNonOwners >= need:
			c.writeQuorumCases.Pass()
		default:
			c.writeQuorumCases.Exempt(q.exemption)
		}
		if violated != "" {
			c.report(k, UnderReplicated, w.inv.Index, func() harness.Anomaly {
				return q.explain(k, w, violated)
			})
		}
	}
}

func (k *sampledKey) sampledSoonAfter(w *operation) bool {
	i, _ := slices.BinarySearch(k.readTimes, w.end)
	return i < len(k.readTimes) && k.readTimes[i] <= w.end+ackToReadDelayMax
}

func (s *copySamples) quorumEvidenceOf(k *sampledKey, w *operation) (q quorumEvidence) {
	_, q.owners = s.ownersAt(k, w.end)
	if s.moves.Overlap(w.inv.Time, w.end) || q.owners == nil && s.changesMembers() {
		return quorumEvidence{maxOwnerHolders: len(s.nodes), exemption: exemption.ChangedMembers}
	}

	// Owners that are not part of the run cannot be ruled out.
	q.holders = slices.DeleteFunc(slices.Clone(q.owners), func(n harness.NodeID) bool {
		return slices.Contains(s.nodes, n)
	})
	q.exemption = exemption.UnreadCopy
	for _, n := range s.nodes {
		read := s.firstReadAfter(k, n, w)
		outside := q.owners != nil && !slices.Contains(q.owners, n)
		kill := s.faultKeepingDown(n, w.inv.Time, w.end)
		switch {
		case outside && (read == nil || isEmptyCopy(read)):
			continue
		case kill != nil:
			q.kills = append(q.kills, kill)
			q.killDescriptions = append(q.killDescriptions, fmt.Sprintf("%s was down (%s)", n, kill.ID))
			continue
		case read == nil:
		case s.copyLacksWrite(k, read, w) && s.mayHaveUndone(k, read, w):
			q.exemption = exemption.Replaced
		case s.copyLacksWrite(k, read, w):
			q.readsLacking = append(q.readsLacking, read)
			if held := s.counterReadBefore(k, read, w); held != nil {
				q.readsBefore = append(q.readsBefore, held)
			}
			continue
		case !s.copyHoldsWrite(k, read, w):
			q.exemption = exemption.Replaced
		case read.inv.Time <= w.end+ackToReadDelayMax:
			q.confirmed = append(q.confirmed, n)
		}
		q.holders = append(q.holders, n)
	}

	q.maxOwnerHolders = len(q.holders)
	// A node that does not own the key has no copy, so it looks as if it had applied every delete.
	// But the nodes that still show the old value are owners, and there are only N owners. So only
	// the rest of the N can have had the delete.
	if n := s.terms.Replication.N; n > 0 && w.isDelete() && q.owners == nil && !s.spareCopies {
		q.maxOwnerHolders = min(q.maxOwnerHolders, max(0, n-len(q.readsLacking)))
		q.possibleNonOwners = max(0, len(s.nodes)-n)
	}
	return q
}

func (q quorumEvidence) explain(k *sampledKey, w *operation, claimed string) harness.Anomaly {
	a := harness.Anomaly{Key: k.name, Element: w.value, Ops: lineIndices(append(q.readsLacking, w)...)}
	for _, kill := range q.kills {
		a.Faults = append(a.Faults, kill.ID)
	}

	absent := slices.Clone(q.killDescriptions)
	for _, read := range q.readsLacking {
		absent = append(absent, k.describeCopy(read))
	}

	had := "no node"
	if q.maxOwnerHolders < len(q.holders) {
		had = "at most " + story.Count(q.maxOwnerHolders, "owner", "owners")
	} else if len(q.holders) > 0 {
		had = "only " + story.Nodes(q.holders)
	}

	a.Story = []string{
		fmt.Sprintf("%s of key %s was acknowledged at %s, when %s can have had it.",
			story.Subject(*w.inv), k.name, story.Time(w.end), had),
		fmt.Sprintf("The store claims W = %s%s%s.", claimed, story.With(" of the owners ", story.Nodes(q.owners)),
			story.With(", but ", strings.Join(absent, ", and "))),
	}

	for _, held := range q.readsBefore {
		a.Ops = append(a.Ops, lineIndices(held)...)
	}
	return a
}

// firstReadAfter returns a node's first read of its copy that began after a write was acknowledged.
// It returns nil if there is no such read, or if the node may have had the write and lost it.
func (s *copySamples) firstReadAfter(k *sampledKey, n harness.NodeID, w *operation) *operation {
	reads := k.copies[n]
	i := sort.Search(len(reads), func(i int) bool { return reads[i].inv.Index > w.done.Index })
	if i == len(reads) || !s.isUndisturbed(n, w.inv.Time, reads[i].end) {
		return nil
	}
	return reads[i]
}
