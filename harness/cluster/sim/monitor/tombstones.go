package monitor

import (
	"cmp"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/ring"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// dead reports whether a copy may have become a tombstone.
func (c *held) dead() bool {
	return !slices.ContainsFunc(c.Set.Versions, func(v version.Version) bool {
		return !v.Tombstone && v.Expires == 0
	})
}

// wasteful reports whether a collection may find something in a record.
func (c *held) wasteful() bool { return c.dead() || len(c.Set.Vector) > ring.DefaultReplicas }

// checkCollector wants a partition collected by its first owner only. The others must be ready,
// and a sweep must follow, before they delete anything.
func (l *life) checkCollector(q *storepb.ReapRequest, k *link) {
	deletes := q.GetStep() == storepb.ReapRequest_DROP || q.GetStep() == storepb.ReapRequest_PRUNE
	h, p := l.layouts(), ring.Partition(q.GetPartition())
	switch {
	case q.GetStep() == storepb.ReapRequest_READY:
	case len(q.GetLeaves())+len(q.GetRetired()) == 0:
		l.flaw(harness.Needless, "it sends a %v of nothing", q.GetStep())
	case deletes && (k.ready == 0 || k.ready >= q.GetStamp().GetVersion()):
		l.flaw(harness.LostCopy, "it sends a %v before a sweep has followed READY", q.GetStep())
	case l.steady(h) && h.Stamp().ID == q.GetStamp().GetId() &&
		h.Newest().Layout.Owners(p)[0] != l.ID:
		l.flaw(harness.Needless, "it collects in partition %d, and is not its first owner", p)
	}
}

// collected wants a tombstone old enough, and no value left on any member that it has kept from
// coming back.
func (l *life) collected(tomb *held) {
	h, f := l.layouts(), l.fateOf(tomb.Key)
	f.collected = f.collected.Join(tomb.Set.Vector)
	if !l.steady(h) || !h.Owns(l.ID, tomb.Partition) || l.damage {
		return
	}
	for _, v := range tomb.Set.Versions {
		gone := time.Unix(0, cmp.Or(v.Expires, v.Stamp)) // a wrong clock may have set a later stamp
		if age := l.wall.Sub(gone); age < l.config.TombstoneGrace {
			l.flaw(harness.LostCopy, "it deleted %v %v too early", tomb,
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
				l.flaw(harness.LostCopy, "it deleted a tombstone while %s has the value in %v",
					id, c)
			}
		}
	}
}

// reaped holds a node's answers in a collection to its disk.
func (l *life) reaped(v *visit, q *storepb.ReapRequest, a *storepb.ReapReply) {
	if q.GetStep() == storepb.ReapRequest_READY && a.GetWaitsFor() == "" && l.well() {
		for c := range l.all(v.began - prompt) {
			if c.Target != "" || !v.knew.Owns(l.ID, c.Partition) {
				l.flaw(harness.WrongAnswer, "it lets tombstones go, and still has %v", c)
			}
		}
	}
	for _, i := range a.GetEqual() {
		key := store.Key(q.GetLeaves()[i].GetKey())
		if c := l.copies[key][""]; !l.damaged && (c == nil || !c.dead() || !c.synced()) {
			l.flaw(harness.WrongAnswer, "it confirms a tombstone of key %q that is not on its disk",
				key)
		}
	}
}

// checkOverdue wants a node to count the tombstones that it should have collected long ago. The
// audit takes its word.
func (l *life) checkOverdue(v *visit, check *admin.TreeCheck) {
	age := l.config.TombstoneGrace + 6*l.config.TombstoneInterval + l.now - v.began
	latest, overdue := l.Clock.Now().Add(-age).UnixNano(), 0
	for c := range l.records(v.began) {
		if v.knew.Owns(l.ID, c.Partition) && c.dead() && !slices.ContainsFunc(c.Set.Versions,
			func(one version.Version) bool { return max(one.Stamp, one.Expires) >= latest }) {
			overdue++
		}
	}
	if check != nil && check.Tombstones < overdue {
		l.flaw(harness.WrongAnswer, "it counts %d old tombstones of %d", check.Tombstones, overdue)
	}
}
