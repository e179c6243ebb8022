package property

import (
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/checker/story"
)

// SyncTime is how long a node may take to sync a write that its copy already shows. A read that
// ends closer to a crash is not compared with those after it.
const SyncTime = 50 * time.Millisecond

// followCopy compares each read of a node's copy with the one before.
func (c *replicasCheck) followCopy(k *sampledKey, n harness.NodeID) {
	var held *operation
	// the last read of each value of a register, since the copy last went back
	seen := make(map[string]*operation)
	for _, now := range k.copies[n] {
		if !c.steady(now) {
			continue
		}
		if held == nil || !c.compare(k, held, now, seen) {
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

// steady reports whether a read shows what its node has to keep. That is not so while data moves,
// just before a crash, or while the node may still replay its log.
func (s *samples) steady(read *operation) bool {
	from, to := read.inv.Time, read.end+SyncTime
	return len(s.movesIn(from, read.end)) == 0 &&
		!slices.ContainsFunc(s.faults, func(d disturbance) bool {
			serves := d.ID == read.inv.Element && read.inv.Action == harness.AfterRestart
			return d.from <= to && from <= d.to && d.affects(read.inv.Node) && !serves &&
				d.Does(harness.MayRestart|harness.RunsTask)
		})
}

// compare reports whether a copy had to keep its writes between two reads, and has.
func (c *replicasCheck) compare(k *sampledKey, held, now *operation, seen map[string]*operation,
) bool {
	n := now.inv.Node
	restart := c.restart(n, held.end, now.end)
	c.readAcrossCrash = c.readAcrossCrash || restart != nil
	kind, claimed, count := replica.CopyWentBack, c.claimsReplication(), &c.monotonic
	if restart != nil {
		kind, claimed, count = ForgottenWrite, c.terms.DurableReplicas, &c.durable
	}
	switch {
	case c.mayLose(n, held.inv.Time, now.end):
		count.Exempt("across a fault script, a change of members or damage to a disk")
		return false
	case !c.staysOwner(k, held, now, restart != nil):
		count.Exempt("on a node that is not known to own the key")
		return false
	}
	c.compared++
	if restart != nil {
		c.acrossCrashes++
	}
	earlier := c.returned(k, held, now, seen)
	w := c.dropped(k, held, now, earlier != nil)
	if w == nil {
		count.Pass()
		return true
	}
	count.Violate()
	c.report(kind, claimed, now.inv.Index, func() harness.Anomaly {
		a := harness.Anomaly{Key: k.name, Element: w.value, Ops: lines(w, held, now)}
		cause := "No fault stopped the node or touched its disk in between."
		if restart != nil {
			a.Faults = []string{restart.ID}
			cause = fmt.Sprintf("In between came %s (%s %s), at %s.", restart.ID, restart.Kind,
				restart.Name, story.Time(restart.from))
		}
		a.Story = []string{
			fmt.Sprintf("%s of key %s was acknowledged at %s, and %s.", story.Subject(*w.inv),
				k.name, story.Time(w.end), k.tell(held)),
			"Then " + k.tell(now) + ", without that write or one that replaces it.", cause,
		}
		if earlier != nil {
			a.Ops = append(a.Ops, lines(earlier)...)
			a.Story[1] = fmt.Sprintf("Then %s, so a value that it had replaced came back: %s.",
				k.tell(now), k.tell(earlier))
		}
		return a
	})
	return false
}

// staysOwner reports whether a node owned a key from one read to the next. A fallback node or a
// former owner may drop its copy.
func (s *samples) staysOwner(k *sampledKey, held, now *operation, restarted bool) bool {
	// In two moves, or in a replacement, the node may lose the key and get it back.
	moves := s.movesIn(held.inv.Time, now.end)
	if len(moves) > 1 || len(moves) == 1 && moves[0].DiskLoss() != harness.NoDiskLoss {
		return false
	}
	claim := s.terms.Replication
	if len(k.views) == 0 {
		everywhere := claim.N >= len(s.nodes)
		return len(s.movesIn(0, now.end)) == 0 &&
			(everywhere || !claim.Sloppy && (restarted || !isEmptyCopy(now)))
	}
	before, _ := s.ownersAt(k, held.end)
	after, _ := s.ownersAt(k, now.end)
	return slices.Contains(before, now.inv.Node) && slices.Contains(after, now.inv.Node)
}

// returned finds the earlier read of a value that a copy had replaced and shows again, or nil.
// Whichever write wins, such a value must not come back.
func (s *samples) returned(k *sampledKey, held, now *operation, seen map[string]*operation,
) *operation {
	i := slices.IndexFunc(now.shown, func(value string) bool {
		source := k.byValue[value]
		return seen[value] != nil && !slices.Contains(held.shown, value) && source != nil &&
			source.end < held.inv.Time
	})
	collected := func(d *operation) bool { return s.mayBeCollected(d, now.end) }
	if i < 0 || s.terms.Doubles || s.mayHaveExpired(k, nil, now.end) ||
		slices.ContainsFunc(k.deletes, collected) {
		return nil
	}
	return seen[now.shown[i]]
}

// dropped returns an acknowledged write that a copy held and has lost, or nil. A store may roll
// back other writes. returned says that a replaced value is back.
func (s *samples) dropped(k *sampledKey, held, now *operation, returned bool) *operation {
	if k.typ == Counter {
		if s.anyWinner(now.end) && now.number > 0 || len(k.deletes) > 0 {
			return nil
		}
		return k.droppedCount(held, now)
	}
	for _, value := range held.shown {
		w := k.byValue[value]
		if w != nil && w.end <= held.end && !slices.Contains(now.shown, value) &&
			(returned && !s.keepsSiblings() || s.lacks(k, now, w)) {
			return w
		}
	}
	if !returned || !isEmptyCopy(held) {
		return nil
	}
	var last *operation // of the deletes that may have emptied the copy
	for _, d := range k.deletes {
		if d.inv.Time <= held.end && d.end > held.end {
			return nil
		} else if d.end <= held.end {
			last = d
		}
	}
	if last != nil && (s.anyWinner(now.end) || s.lacks(k, now, last)) {
		return last
	}
	return nil
}
