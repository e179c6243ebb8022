package inject

import (
	"context"
	"errors"
	"maps"
	"slices"

	"cartwheel/harness"
)

// concurrentProbesMax is how many calls of Probe run at once. Others wait.
const concurrentProbesMax = 64

// Expect lets faults name a node while it is absent: before Add, and after Remove. Its links then
// have no rules, and Probe leaves them out.
func (l *Links) Expect(id harness.NodeID) {
	if s := l.running.Load(); s != nil {
		s.expected.Store(id, true)
	}
}

// Add takes ownership of a node that is not an initial member, even if it fails. It applies the
// active faults that name the node.
func (l *Links) Add(ctx context.Context, id harness.NodeID, n *Node) error {
	return l.withProbesPaused(context.WithoutCancel(ctx), func(s *nodeSet) error {
		s.put(id, n)
		return l.applyShapings(ctx, s, s.ids())
	})
}

// Remove closes and forgets a node that was added. Active faults keep the counts of its links, so
// its namespace should still exist. It may be retried after an error.
func (l *Links) Remove(ctx context.Context, id harness.NodeID) error {
	return l.withProbesPaused(ctx, func(s *nodeSet) error {
		if n := s.node(id); n != nil {
			if err := l.saveFaultPacketCounts(ctx, s, id); err != nil {
				l.opts.Logger.Warn("packet counters of a node were lost", "node", id, "err", err)
			}
			n.close()
			s.mu.Lock()
			delete(s.nodes, id)
			s.mu.Unlock()
		}
		return l.applyShapings(ctx, s, s.ids()) // the next node may get the same address
	})
}

// withProbesPaused is like withLock, and also keeps probes from running.
func (l *Links) withProbesPaused(ctx context.Context, do func(*nodeSet) error) error {
	if err := l.probing.Acquire(ctx, concurrentProbesMax); err != nil {
		return err
	}
	defer l.probing.Release(concurrentProbesMax)
	return l.withLock(ctx, do)
}

// saveFaultPacketCounts saves what the active faults have counted on a node's links.
func (l *Links) saveFaultPacketCounts(ctx context.Context, s *nodeSet, id harness.NodeID) (errs error) {
	keep := func(kept, counts linkCounts, err error) {
		errs = errors.Join(errs, err)
		for link, n := range counts {
			if link.From == id || link.To == id {
				kept[link] = n
			}
		}
	}

	for fault, links := range l.cuts {
		counts, err := l.droppedCountsLocked(ctx, s, fault)
		keep(links, counts, err)
	}

	for fault, sh := range l.shapings {
		counts, err := l.shapedCountsLocked(ctx, s, fault)
		keep(sh.links, counts, err)
	}
	return errs
}

// ids lists the nodes that are present, sorted.
func (s *nodeSet) ids() []harness.NodeID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.nodes))
}

func (s *nodeSet) isAbsent(id harness.NodeID) bool {
	return id != harness.Clients && s.node(id) == nil
}

// hasBothEnds reports whether both ends of a link are present.
func (s *nodeSet) hasBothEnds(l harness.Link) bool { return !s.isAbsent(l.From) && !s.isAbsent(l.To) }
