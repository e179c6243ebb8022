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

// A diskState is the monitor's view of a node's disk. It persists across restarts.
type diskState struct {
	copies map[store.Key]copies
	sizes  [ring.PartitionsMax]int // number of records in each partition
	hints  int

	changed time.Duration // when the node last wrote a record
	known   uint64        // the newest layout version under which it has served

	damaged bool                // the disk was corrupted, so any data may be missing
	alarmed bool                // the node has logged an error since the corruption
	lost    map[store.Key]*held // records that were lost to corruption
	refills bool                // the node may have concluded that its disk is new
}

// copies holds a node's copies of one key: its hints by owner, and its own record under "".
type copies map[store.NodeID]*held

// A held is a record or a hint on a node's disk. It is immutable.
type held struct {
	storage.Hint
	sizeBytes int
	pruned    bool // the node has pruned entries from its version vector
	since     time.Duration
	engine    *engine
	write     int            // the number of the batch that wrote it
	before    version.Vector // the durable vector at the time of this write
}

func (c *held) String() string {
	if c.Target == "" {
		return fmt.Sprintf("its record of key %q", c.Key)
	}
	return fmt.Sprintf("its hint of key %q for %s", c.Key, c.Target)
}

func (c *held) synced() bool { return c.write <= c.engine.synced }

// certain reports whether the node must still have the copy: its disk is not corrupted, and the
// copy was synced or its process is still running.
func (c *held) certain() bool {
	return c != nil && !c.engine.life.damaged && (c.synced() || !c.engine.life.over())
}

// events returns the copy's version vector. If durable is set, it returns only the part that would
// survive a power loss.
func (c *held) events(durable bool) version.Vector {
	switch {
	case c == nil:
		return nil
	case durable && !c.synced():
		return c.before
	}
	return c.Set.Vector
}

// A fate is the history of one key across all nodes.
type fate struct {
	dots map[store.WriteID]version.Vector // a retried write may have several dots
	// For each node, all events that were ever stored on it or in a hint for it.
	reached map[store.NodeID]version.Vector
	// Events that nodes may forget, because they were superseded and their tombstones collected.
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

// recordVersions records the versions of a copy, and returns those that no disk has had before.
func (m *Monitor) recordVersions(c *held) (news []version.Version) {
	f := m.fateOf(c.Key)
	for _, v := range c.Set.Versions {
		if !f.dots[v.WriteID].Covers(v.Dot) {
			f.dots[v.WriteID], news = f.dots[v.WriteID].With(v.Dot), append(news, v)
		}
	}
	return news
}

// covers reports whether v includes every version of s, except those that were garbage-collected.
func (m *Monitor) covers(key store.Key, v version.Vector, s version.Set) bool {
	return !slices.ContainsFunc(s.Versions, func(one version.Version) bool {
		return !v.Covers(one.Dot) && !m.fateOf(key).collected.Covers(one.Dot)
	})
}

// lacks reports whether node n's record is missing versions of c, although its disk is not
// corrupted.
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

// all yields the records and hints that the node has definitely held since before the given time.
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

// records is like all, but omits hints.
func (s *diskState) records(before time.Duration) iter.Seq[*held] {
	return func(yield func(*held) bool) {
		s.all(before)(func(c *held) bool { return c.Target != "" || yield(c) })
	}
}
