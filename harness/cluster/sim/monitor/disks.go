package monitor

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim/disk"
	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// A shelf is what the monitor knows of a node's disk. It outlasts the node's lives.
type shelf struct {
	copies    map[store.Key]copies
	lost      map[store.Key]*held     // records that damage has taken
	handedOff time.Duration           // a hint, last
	changed   time.Duration           // a record, last
	known     uint64                  // the newest version of the layout under which it has served
	refills   bool                    // it may have taken its disk for a new one
	sizes     [ring.PartitionsMax]int // records, by partition
	damaged   bool                    // so it may lack anything
	alarmed   bool                    // the node has logged an error
}

// copies are a node's hints of a key by their owners, and its record under no name.
type copies map[store.NodeID]*held

// A held is a record or a hint. It is immutable.
type held struct {
	storage.Hint
	sizeBytes int
	since     time.Duration
	engine    *engine
	write     int            // the number of its batch
	before    version.Vector // what was on disk when it was written
}

func (c *held) String() string {
	if c.Target == "" {
		return fmt.Sprintf("its record of key %q", c.Key)
	}
	return fmt.Sprintf("its hint of key %q for %s", c.Key, c.Target)
}

func (c *held) synced() bool { return c.write <= c.engine.synced }

// certain reports whether the node must still have the copy.
func (c *held) certain() bool {
	return c != nil && !c.engine.life.damaged && (c.synced() || !c.engine.life.over())
}

// events returns those that the copy knows: all, or those that survive a loss of power.
func (c *held) events(durable bool) version.Vector {
	switch {
	case c == nil:
		return nil
	case durable && !c.synced():
		return c.before
	}
	return c.Set.Vector
}

// A fate is what has become of a key on all nodes.
type fate struct {
	dots map[store.WriteID]version.Vector // a write that was repeated has several
	// the events that were ever stored on or for each node
	reached map[store.NodeID]version.Vector
	// the events that nodes may forget: they were superseded, and their traces collected
	collected version.Vector
}

func (m *Monitor) fateOf(key store.Key) *fate {
	if m.keys[key] == nil {
		m.keys[key] = &fate{
			dots: map[store.WriteID]version.Vector{}, reached: map[store.NodeID]version.Vector{},
		}
	}
	return m.keys[key]
}

// covers reports whether a vector has the versions of a set, or what has superseded them.
func (m *Monitor) covers(key store.Key, v version.Vector, s version.Set) bool {
	return !slices.ContainsFunc(s.Versions, func(one version.Version) bool {
		return !v.Covers(one.Dot) && !m.fateOf(key).collected.Covers(one.Dot)
	})
}

// lacks reports whether a node's record is behind a copy, and no damage excuses that.
func (m *Monitor) lacks(n store.NodeID, c *held) bool {
	l := m.lives[n]
	return l != nil && !l.damaged && !m.covers(c.Key, l.copies[c.Key][""].events(false), c.Set)
}

func (s *shelf) keep(c *held) {
	if c.Target == "" && s.copies[c.Key][""] != nil {
		s.sizes[c.Partition]--
	}
	if c.Target == "" && !c.Set.IsZero() {
		s.sizes[c.Partition]++
	}
	if c.Set.IsZero() {
		delete(s.copies[c.Key], c.Target)
		return
	}
	if s.copies[c.Key] == nil {
		s.copies[c.Key] = copies{}
	}
	s.copies[c.Key][c.Target] = c
}

// tornWrites is how many of the last writes a damaged log may lose unnoticed: a bad end looks like
// that of a loss of power.
const tornWrites = 2

// found holds what a node has read to what it wrote.
func (l *life) found(c *held) {
	was := l.copies[c.Key][c.Target]
	switch {
	case was == nil:
	case was.Set.Equal(c.Set):
		if was.synced() || was.engine == c.engine {
			return
		}
	case was.certain():
		l.flaw(harness.LostCopy, "%v is not what it wrote there", c)
	case was.write+tornWrites <= was.engine.synced && l.Harm() == disk.Damaged:
		if !l.alarmed {
			l.flaw(harness.LostCopy, "damage has undone a write of %v, and it has not noticed", c)
		}
		if c.Target == "" {
			l.lost[c.Key] = was
		}
	}
	l.keep(c)
}

// wrote judges a change of a copy.
func (l *life) wrote(c *held) {
	was, f, owner := l.copies[c.Key][c.Target], l.fateOf(c.Key), cmp.Or(c.Target, l.ID)
	c.before = was.events(true)
	l.keep(c)
	for _, n := range slices.Compact([]store.NodeID{owner, l.ID}) {
		f.reached[n] = f.reached[n].Join(c.Set.Vector)
	}
	for _, v := range c.Set.Versions {
		if !f.dots[v.WriteID].Covers(v.Dot) {
			f.dots[v.WriteID] = f.dots[v.WriteID].With(v.Dot)
		}
	}
	if c.Target == "" {
		l.changed = l.now
	} else if c.Set.IsZero() {
		l.handedOff = l.now
	}
	switch {
	case was == nil:
	case c.Set.IsZero():
		l.deleted(was)
	case was.certain() && !version.Merge(was.Set, c.Set).Equal(c.Set):
		l.flaw(harness.LostCopy, "it replaced %v by one that knows less", c)
	}
}

// deleted wants a reason why a copy may go: it has no values, or those who need it have it.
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
		l.flaw(harness.LostCopy, "it deleted %v, which not all of %v have",
			c, h.Owners(c.Partition))
	}
}

// all yields the copies that a node has certainly had since before some time.
func (s *shelf) all(before time.Duration) iter.Seq[*held] {
	return func(yield func(*held) bool) {
		for _, ofKey := range s.copies {
			for _, c := range ofKey {
				if c.certain() && c.since < before && !yield(c) {
					return
				}
			}
		}
	}
}

// records is all without the hints.
func (s *shelf) records(before time.Duration) iter.Seq[*held] {
	return func(yield func(*held) bool) {
		s.all(before)(func(c *held) bool { return c.Target != "" || yield(c) })
	}
}

// checkRestored wants a node to refuse reads of a record that damage has taken, until it has what
// the other owners had of it then.
func (l *life) checkRestored(key store.Key, answer []byte) {
	was, h := l.lost[key], l.layouts()
	if was == nil || h.Stamp().Number > 1 || l.covers(key, decoded(answer).Vector, was.Set) {
		return
	}
	for id, other := range l.lives {
		if c := other.copies[key][""]; c.certain() && c.since < was.since+prompt &&
			!l.lacks(id, was) {
			l.flaw(harness.LostCopy, "damage has taken %v, and it answers without it", was)
		}
	}
}
