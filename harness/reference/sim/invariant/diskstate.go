package invariant

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// A diskState is the monitor's view of a node's disk. It persists across restarts.
type diskState struct {
	copies map[store.Key]keyCopies
	hints  int

	lastWriteAt   time.Duration      // when the node last wrote a record
	newestLayout  uint64             // the newest layout version under which it has served
	settledLayout transition.History // the newest settled layout that it has known, even if it forgets it

	damaged     bool                      // the disk was corrupted, so any data may be missing
	loggedError bool                      // the node has logged an error since the corruption
	lost        map[store.Key]*storedCopy // records that were lost to corruption
}

// keyCopies holds a node's copies of one key: its hints by owner, and its own record under "".
type keyCopies map[store.NodeID]*storedCopy

// A storedCopy is a record or a hint on a node's disk. It is immutable.
type storedCopy struct {
	storage.Hint
	sizeBytes          int
	pruned             bool // the node has pruned entries from its version vector
	writeFailed        bool // the node got an error for this write, and so cannot rely on it
	since              time.Duration
	engine             *monitoredEngine
	batchNumber        int            // the number of the batch that wrote it
	priorDurableVector version.Vector // the durable vector at the time of this write
}

func (c *storedCopy) String() string {
	if c.Target == "" {
		return fmt.Sprintf("its record of key %q", c.Key)
	}
	return fmt.Sprintf("its hint of key %q for %s", c.Key, c.Target)
}

func (c *storedCopy) isSynced() bool { return c.batchNumber <= c.engine.synced }

// mustExist reports whether the node must still have the copy: its write has succeeded, its disk is
// not corrupted, and the copy was synced or its process is still running.
func (c *storedCopy) mustExist() bool {
	return c != nil && !c.writeFailed && !c.engine.proc.damaged && (c.isSynced() || !c.engine.proc.hasEnded())
}

// versionVector returns the copy's version vector. If durable is set, it returns only the part that
// would survive a power loss.
func (c *storedCopy) versionVector(durable bool) version.Vector {
	switch {
	case c == nil:
		return nil
	case durable && !c.isSynced():
		return c.priorDurableVector
	}
	return c.Set.Vector
}

// A keyHistory is the history of one key across all nodes.
type keyHistory struct {
	dots       map[store.WriteID]version.Vector // a retried write may have several dots
	writeByDot map[version.Dot]store.WriteID
	// For each node, all events that were ever stored on it or in a hint for it.
	everStoredByNode map[store.NodeID]version.Vector
	// Events that nodes may forget, because they were superseded and their tombstones collected.
	collected version.Vector
}

func (m *Monitor) historyOf(key store.Key) *keyHistory {
	if m.keys[key] == nil {
		m.keys[key] = &keyHistory{
			dots: map[store.WriteID]version.Vector{}, everStoredByNode: map[store.NodeID]version.Vector{},
			writeByDot: map[version.Dot]store.WriteID{},
		}
	}
	return m.keys[key]
}

// recordVersions records the versions of a copy, and returns those that no disk has had before.
func (m *Monitor) recordVersions(c *storedCopy) (news []version.Version) {
	h := m.historyOf(c.Key)
	for _, v := range c.Set.Versions {
		if !h.dots[v.WriteID].Covers(v.Dot) {
			h.dots[v.WriteID], news = h.dots[v.WriteID].With(v.Dot), append(news, v)
		}
	}
	return news
}

// covers reports whether v includes every version of s, except those that were garbage-collected.
func (m *Monitor) covers(key store.Key, v version.Vector, s version.Set) bool {
	return !slices.ContainsFunc(s.Versions, func(one version.Version) bool {
		return !v.Covers(one.Dot) && !m.historyOf(key).collected.Covers(one.Dot)
	})
}

// lacksVersions reports whether node n's record is missing versions of c, although its disk is not
// corrupted.
func (m *Monitor) lacksVersions(n store.NodeID, c *storedCopy) bool {
	s := m.processes[n]
	return s != nil && !s.damaged && !m.covers(c.Key, s.copies[c.Key][""].versionVector(false), c.Set)
}

func (s *diskState) setCopy(c *storedCopy) {
	isHint := c.Target != ""
	if isHint && s.copies[c.Key][c.Target] != nil {
		s.hints--
	}
	if c.Set.IsZero() {
		delete(s.copies[c.Key], c.Target)
		return
	}

	if isHint {
		s.hints++
	}
	if s.copies[c.Key] == nil {
		s.copies[c.Key] = keyCopies{}
	}
	s.copies[c.Key][c.Target] = c
}

// copiesHeldBefore yields the records and hints that the node has definitely held since before the
// given time.
func (s *diskState) copiesHeldBefore(before time.Duration) iter.Seq[*storedCopy] {
	return func(yield func(*storedCopy) bool) {
		for _, ofKey := range s.copies {
			for _, c := range ofKey {
				if c.mustExist() && c.since < before && !yield(c) {
					return
				}
			}
		}
	}
}

// recordsHeldBefore is like copiesHeldBefore, but omits hints.
func (s *diskState) recordsHeldBefore(before time.Duration) iter.Seq[*storedCopy] {
	return func(yield func(*storedCopy) bool) {
		s.copiesHeldBefore(before)(func(c *storedCopy) bool { return c.Target != "" || yield(c) })
	}
}
