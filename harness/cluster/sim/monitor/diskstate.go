package monitor

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// A diskState is what the monitor knows of a node's disk. It outlasts the node's lives.
type diskState struct {
	copies map[store.Key]copies
	sizes  [ring.PartitionsMax]int // numbers of records
	hints  int

	changed time.Duration // when it last wrote a record
	known   uint64        // the newest version of the layout under which it has served

	damaged bool                // so it may lack anything
	alarmed bool                // it has logged an error since
	lost    map[store.Key]*held // records that damage has taken
	refills bool                // it may have taken its disk for a new one
}

// copies are a node's hints of a key by their owners, and its record under no name.
type copies map[store.NodeID]*held

// A held is a record or a hint. It is immutable.
type held struct {
	storage.Hint
	sizeBytes int
	pruned    bool // its vector has entries here that the node has put aside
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

// meet notes a copy, and returns its versions that no disk has had.
func (m *Monitor) meet(c *held) (news []version.Version) {
	f := m.fateOf(c.Key)
	for _, v := range c.Set.Versions {
		if !f.dots[v.WriteID].Covers(v.Dot) {
			f.dots[v.WriteID], news = f.dots[v.WriteID].With(v.Dot), append(news, v)
		}
	}
	return news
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

func (s *diskState) keep(c *held) {
	count := &s.hints
	if c.Target == "" {
		count = &s.sizes[c.Partition]
	}
	if s.copies[c.Key][c.Target] != nil {
		*count--
	}
	if c.Set.IsZero() {
		delete(s.copies[c.Key], c.Target)
		return
	}
	*count++
	if s.copies[c.Key] == nil {
		s.copies[c.Key] = copies{}
	}
	s.copies[c.Key][c.Target] = c
}

// all yields the copies that a node has certainly had since before some time.
func (s *diskState) all(before time.Duration) iter.Seq[*held] {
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
func (s *diskState) records(before time.Duration) iter.Seq[*held] {
	return func(yield func(*held) bool) {
		s.all(before)(func(c *held) bool { return c.Target != "" || yield(c) })
	}
}
