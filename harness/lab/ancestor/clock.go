package ancestor

import (
	"cmp"
	"slices"
)

// A vectorClock is a vector clock of the paper, sorted by node. Each entry has a counter, and the
// time when it was last raised, so that the oldest one can be dropped (section 4.4).
type vectorClock []clockEntry

type clockEntry struct {
	node      int
	counter   uint64
	updatedAt uint64 // the step of the experiment
}

func (c vectorClock) find(node int) (int, bool) {
	return slices.BinarySearchFunc(c, node, func(e clockEntry, node int) int {
		return cmp.Compare(e.node, node)
	})
}

// counterFor returns the counter of a node, or 0.
func (c vectorClock) counterFor(node int) uint64 {
	if i, ok := c.find(node); ok {
		return c[i].counter
	}
	return 0
}

// withEntry returns the clock with a new entry for a node.
func (c vectorClock) withEntry(e clockEntry) vectorClock {
	out := slices.Clone(c)
	i, ok := out.find(e.node)
	if ok {
		out[i] = e
		return out
	}
	return slices.Insert(out, i, e)
}

// covers reports whether no counter in d is higher than in c.
func (c vectorClock) covers(d vectorClock) bool {
	for _, e := range d {
		if c.counterFor(e.node) < e.counter {
			return false
		}
	}
	return true
}

// join returns the higher counter of each node.
func (c vectorClock) join(d vectorClock) vectorClock {
	out := c
	for _, e := range d {
		if out.counterFor(e.node) < e.counter {
			out = out.withEntry(e)
		}
	}
	return out
}

// truncated drops the oldest entries until at most limit are left. 0 means no limit.
func (c vectorClock) truncated(limit int) vectorClock {
	for limit > 0 && len(c) > limit {
		oldest := 0
		for i, e := range c {
			if e.updatedAt < c[oldest].updatedAt {
				oldest = i
			}
		}
		c = slices.Delete(slices.Clone(c), oldest, oldest+1)
	}
	return c
}
