package property

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/finding/exemption"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/timeline"
)

// DiskSyncGrace is how long a node may take to sync a write that its copy already shows. A read
// that ends closer to a crash is not compared with the reads after the crash.
const DiskSyncGrace = 50 * time.Millisecond

// checkSuccessiveReads compares each read of a node's copy with the one before.
func (c *replicasCheck) checkSuccessiveReads(k *sampledKey, n harness.NodeID) {
	var held *operation

	// the last read of each value of a register, since the copy last went back
	seen := make(map[string]*operation)
	for _, now := range k.copies[n] {
		if !c.showsLastingState(now) {
			continue
		}
		if held == nil || !c.checkCopyKeptWrites(k, held, now, seen) {
			clear(seen)
		}
		held = now
		for _, value := range now.shown {
			if k.typ == Register {
				seen[value] = now
			}
		}
	}
}

// showsLastingState reports whether a read shows what its node has to keep. A read does not show
// that while data moves, just before a crash, or while the node may still replay its log.
func (s *copySamples) showsLastingState(read *operation) bool {
	from, to := read.inv.Time, read.end+DiskSyncGrace
	mayBeRestarting := func(restart timeline.Span) bool {
		serves := restart.ID == read.inv.Element && read.inv.Action == harness.AfterRestart
		return restart.Overlaps(from, to) && restart.Hits(read.inv.Node) && !serves
	}
	return !s.moves.Overlap(from, read.end) && !slices.ContainsFunc(s.restarts, mayBeRestarting)
}

// checkCopyKeptWrites notes what a copy has lost between two reads. It returns true if the copy had
// to keep its writes, and has kept them.
func (c *replicasCheck) checkCopyKeptWrites(k *sampledKey, held, now *operation, seen map[string]*operation) bool {
	n := now.inv.Node
	restarts := c.restarts.On(n, held.end, now.end)
	c.readAcrossCrash = c.readAcrossCrash || restarts != nil
	count := &c.noRollbackCases
	if restarts != nil {
		count = &c.durabilityCases
	}

	isOwner, doubtAboutOwner := c.staysOwner(k, held, now, restarts != nil)
	if !isOwner && doubtAboutOwner == "" { // the claims are about owners
		return false
	}
	if id := cmp.Or(c.exemptionForLoss(n, held.inv.Time, now.end), doubtAboutOwner); id != "" {
		count.Exempt(id)
		return false
	}

	c.comparedReadPairs++
	if restarts != nil {
		c.pairsAcrossCrash++
	}

	earlier := c.earlierReadOfRevivedValue(k, held, now, seen)
	w := c.findDroppedWrite(k, held, now, earlier != nil)
	switch {
	case w != nil:
		c.losses = append(c.losses, copyLoss{k, w, held, now, earlier, restarts})
		if restarts == nil {
			k.firstRollbackAt, c.undoesWrites = min(k.firstRollbackAt, now.end), true
		}
	case isEmptyCopy(held) && len(seen) == 0:
		// The node may lack the put as well as the delete, and may rightly get the put first.
	case k.showsAckedWrite(held):
		count.Pass()
	}

	// A crash may have taken a tombstone, or a write that no read has shown. A repair may then bring
	// back what that had replaced.
	return w == nil && (restarts == nil || c.terms.DurableReplicas)
}

// showsAckedWrite reports whether a copy shows an acknowledged write, and so has something to lose.
func (k *sampledKey) showsAckedWrite(held *operation) bool {
	if k.typ == Counter {
		return !k.decremented && k.countWithoutUnackedAdds(held) > 0
	}
	return slices.ContainsFunc(k.acked, func(w *operation) bool {
		return w.end <= held.end && (slices.Contains(held.shown, w.value) || w.isDelete() && isEmptyCopy(held))
	})
}

// A copyLoss is an acknowledged write that one read of a copy showed, and the next one lacked.
type copyLoss struct {
	key              *sampledKey
	write, held, now *operation
	earlier          *operation     // an earlier read of the value that has come back, or nil
	restarts         timeline.Spans // of the node between the two reads
}

// reportLosses reports what the copies of a batch have lost. All of them must have been followed
// by then.
func (c *replicasCheck) reportLosses() {
	for _, l := range c.losses {
		switch {
		case l.restarts == nil:
			c.noRollbackCases.Violate()
			c.reportIfClaimed(l.key, replica.CopyWentBack, c.claimsReplication(), l.now.inv.Index, l.explain)
		case !c.mayLossHaveOtherCause(l):
			c.durabilityCases.Violate()
			c.reportIfClaimed(l.key, ForgottenWrite, c.terms.DurableReplicas, l.now.inv.Index, l.explain)
		case c.terms.DurableReplicas:
			c.durabilityDoubts = []string{"a copy of key " + l.key.name + " lacked a write after a " +
				"crash, but the store also undoes writes of that key without a crash"}
		}
	}
	c.losses = nil
}

func (l copyLoss) explain() harness.Anomaly {
	k, w := l.key, l.write
	a := harness.Anomaly{Key: k.name, Element: w.value, Ops: lineIndices(w, l.held, l.now)}
	if l.restarts != nil {
		a.Faults = []string{l.restarts[0].ID}
	}

	a.Story = []string{fmt.Sprintf("%s held %s of key %s, and later neither that write nor one that replaces it.",
		l.held.inv.Node, story.Op(*w.inv), k.name)}
	if l.earlier != nil {
		a.Ops = append(a.Ops, lineIndices(l.earlier)...)
		a.Story[0] = fmt.Sprintf("%s held %s of key %s, and later a value that this write had replaced.",
			l.held.inv.Node, story.Op(*w.inv), k.name)
	}
	if l.restarts == nil {
		a.Story = append(a.Story, "No fault stopped the node or touched its disk in between.")
	}
	return a
}

// staysOwner reports whether a node owned a key from one read to the next, or why that is not known.
// Only an owner must keep its copy: a fallback node or a former owner may drop it.
func (s *copySamples) staysOwner(k *sampledKey, held, now *operation, restarted bool) (bool, exemption.ID) {
	// In two moves, or in a replacement, the node may lose the key and get it back.
	moves := s.moves.Between(held.inv.Time, now.end)
	if len(moves) > 1 || len(moves) == 1 && timeline.LossOf(*moves[0].Fault) == timeline.LosesDisk {
		return false, exemption.ChangedMembers
	}

	if claimed := s.terms.Replication; len(k.ownerLists) == 0 && !s.moves.Overlap(0, now.end) &&
		(claimed.N >= len(s.nodes) || !claimed.Sloppy && (restarted || !isEmptyCopy(now))) {
		return true, ""
	}

	before, _ := s.ownersAt(k, held.end)
	after, _ := s.ownersAt(k, now.end)
	if len(before) == 0 || len(after) == 0 {
		return false, exemption.UnknownOwners
	}
	return slices.Contains(before, now.inv.Node) && slices.Contains(after, now.inv.Node), ""
}

// earlierReadOfRevivedValue detects a value that a copy had replaced by the read held, and shows
// again in the read now. It returns the earlier read that showed this value, or nil. Whichever
// write wins, a replaced value must not come back.
func (s *copySamples) earlierReadOfRevivedValue(
	k *sampledKey, held, now *operation, seen map[string]*operation,
) *operation {
	i := slices.IndexFunc(now.shown, func(value string) bool {
		source := k.byValue[value]
		return seen[value] != nil && !slices.Contains(held.shown, value) && source != nil && source.end < held.inv.Time
	})
	collected := func(d *operation) bool { return s.mayTombstoneBeCollected(d, now.end) }
	if i < 0 || s.terms.MayApplyTwice || s.mayHaveExpired(k, nil, now.end) ||
		slices.ContainsFunc(k.deletes, collected) {
		return nil
	}
	return seen[now.shown[i]]
}

// findDroppedWrite returns an acknowledged write that a copy held and has lost, or nil. A store may
// roll back writes that it has not acknowledged. returned says that the copy shows a replaced value
// again, see [copySamples.earlierReadOfRevivedValue].
func (s *copySamples) findDroppedWrite(k *sampledKey, held, now *operation, returned bool) *operation {
	if k.typ == Counter {
		if s.mayOverwriteAdds(now.end) && now.number > 0 || k.decremented || len(k.deletes) > 0 {
			return nil
		}
		return k.lastAddIfCountFell(held, now)
	}

	for _, value := range held.shown {
		w := k.byValue[value]
		if w != nil && w.end <= held.end && !slices.Contains(now.shown, value) &&
			(returned && !s.keepsSiblings() || s.copyLacksWrite(k, now, w)) {
			return w
		}
	}
	if !returned || !isEmptyCopy(held) {
		return nil
	}

	var last *operation // the last of the deletes that may have emptied the copy
	for _, d := range k.deletes {
		if d.inv.Time <= held.end && d.end > held.end {
			return nil
		} else if d.end <= held.end {
			last = d
		}
	}

	if last != nil && (s.mayEarlierWriteWin(now.end) || s.copyLacksWrite(k, now, last)) {
		return last
	}
	return nil
}
