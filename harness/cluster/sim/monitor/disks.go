package monitor

import (
	"cmp"
	"slices"

	"cartwheel/harness/cluster/sim/disk"
	"cartwheel/store"
	"cartwheel/store/ring/transition"
	"cartwheel/store/version"
)

// tornWrites is the number of final writes that a corrupted log may lose unnoticed. Corruption at
// the end of a log is indistinguishable from a power loss.
const tornWrites = 2

// found compares a copy that the node has read from disk with what it last wrote.
func (l *life) found(c *held) {
	was := l.copies[c.Key][c.Target]
	switch {
	case was == nil:
	case was.Set.Equal(c.Set):
		if was.synced() || was.engine == c.engine {
			return
		}
	case was.certain():
		l.violates(copiesOnlyGrow, "%v is not what it wrote there", c)
	case was.write+tornWrites <= was.engine.synced && l.Harm() == disk.Damaged:
		if !l.alarmed {
			l.violates(damageIsRepaired, "damage has undone a write of %v, and it has not noticed", c)
		}
		if c.Target == "" {
			l.lost[c.Key] = was
		}
	}
	l.keep(c)
}

// wrote checks a write or deletion of a copy.
func (l *life) wrote(c *held) {
	was, f, owner := l.copies[c.Key][c.Target], l.fateOf(c.Key), cmp.Or(c.Target, l.ID)
	c.before = was.events(true)
	l.keep(c)
	for _, n := range slices.Compact([]store.NodeID{owner, l.ID}) {
		f.reached[n] = f.reached[n].Join(c.Set.Vector)
	}
	for _, v := range l.recordVersions(c) {
		l.checkIssued(v, was)
	}
	if c.Target == "" {
		l.changed = l.now
	}
	switch {
	case was == nil:
	case c.Set.IsZero():
		l.deleted(was)
	case was.certain() && !version.Merge(was.Set, c.Set).Equal(c.Set):
		l.violates(copiesOnlyGrow, "it replaced %v by one that knows less", c)
	}
}

// deleted verifies that a copy was safe to delete: it had no live values, or its owners have it.
func (l *life) deleted(c *held) {
	if c.Target == "" && c.dead() {
		l.collected(c)
	}
	h := l.layouts()
	if !c.certain() || !h.Joined() || c.Target != "" && !l.lacks(c.Target, c) {
		return
	}
	// The layout may have changed since the node began to hand the copy over.
	if !slices.ContainsFunc(h.Live(), func(v transition.Version) bool {
		return !slices.ContainsFunc(v.Layout.Owners(c.Partition), func(o store.NodeID) bool {
			return !h.Fenced(o) && l.lacks(o, c)
		})
	}) {
		l.violates(handoffBeforeDelete, "it deleted %v, which not all of %v have",
			c, h.Owners(c.Partition))
	}
}

// checkRestored verifies that a node does not serve a record that was lost to corruption until it
// has recovered the versions that the other owners had.
func (l *life) checkRestored(key store.Key, answer []byte) {
	was, h := l.lost[key], l.layouts()
	if was == nil || h.Stamp().Number > 1 || l.covers(key, decoded(answer).Vector, was.Set) {
		return
	}
	for id, other := range l.lives {
		if c := other.copies[key][""]; c.certain() && c.since < was.since+prompt &&
			!l.lacks(id, was) {
			l.violates(damageIsRepaired, "damage has taken %v, and it answers without it", was)
		}
	}
}
