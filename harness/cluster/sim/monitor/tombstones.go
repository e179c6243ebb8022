package monitor

import (
	"cmp"
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// dead reports whether every version of a copy is a tombstone, or can expire into one.
func (c *held) dead() bool {
	return !slices.ContainsFunc(c.Set.Versions, func(v version.Version) bool {
		return !v.Tombstone && v.Expires == 0
	})
}

// checkCollector verifies the order of garbage collection: an owner is asked to delete only after
// it has reported ready and a sweep has followed.
func (l *life) checkCollector(q *storepb.ReapRequest, k *link) {
	deletes := q.GetStep() == storepb.ReapRequest_DROP || q.GetStep() == storepb.ReapRequest_PRUNE
	if deletes && len(q.GetLeaves())+len(q.GetRetired()) > 0 &&
		(k.ready == 0 || k.ready >= q.GetStamp().GetVersion()) {
		l.violates(tombstonesOutliveValues, "it sends a %v before a sweep has followed READY", q.GetStep())
	}
}

// collected verifies that a deleted tombstone was past its grace period, and that no member still
// holds a value that it superseded.
func (l *life) collected(tomb *held) {
	h, f := l.layouts(), l.fateOf(tomb.Key)
	f.collected = f.collected.Join(tomb.Set.Vector)
	if !l.steady(h) || !h.Owns(l.ID, tomb.Partition) || l.damage {
		return
	}
	for _, v := range tomb.Set.Versions {
		// Clock skew may have made the stamp later.
		gone := time.Unix(0, cmp.Or(v.Expires, v.Stamp))
		if age := l.wall.Sub(gone); age < l.config.TombstoneGrace {
			l.violates(tombstonesOutliveValues, "it deleted %v %v too early", tomb,
				(l.config.TombstoneGrace - age).Round(time.Millisecond))
		}
	}
	for id, other := range l.lives {
		for _, c := range other.copies[tomb.Key] {
			if member(h, id) && c.certain() && slices.ContainsFunc(c.Set.Versions,
				func(v version.Version) bool {
					return !v.Tombstone && tomb.Set.Vector.Covers(v.Dot) &&
						!tomb.Set.HasWrite(v.WriteID)
				}) {
				l.violates(tombstonesOutliveValues, "it deleted a tombstone while %s has the value in %v",
					id, c)
			}
		}
	}
}

// reaped verifies that a node's replies during garbage collection agree with its disk.
func (l *life) reaped(v *servedCall, q *storepb.ReapRequest, a *storepb.ReapReply) {
	if q.GetStep() == storepb.ReapRequest_READY && a.GetWaitsFor() == "" && l.well() {
		for c := range l.all(v.began - prompt) {
			if c.Target != "" || !v.knew.Owns(l.ID, c.Partition) {
				l.violates(answersMatchDisk, "it lets tombstones go, and still has %v", c)
			}
		}
	}
	for _, i := range a.GetEqual() {
		key := store.Key(q.GetLeaves()[i].GetKey())
		if c := l.copies[key][""]; !l.damaged && (c == nil || !c.dead() || !c.synced()) {
			l.violates(answersMatchDisk, "it confirms a tombstone of key %q that is not on its disk",
				key)
		}
	}
}
