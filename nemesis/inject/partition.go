package inject

import (
	"context"
	"maps"
	"slices"

	"cartwheel/harness"
)

// Cut drops every packet on the links: at the receiver, or at the sender if clients receive.
// Cutting the same fault again adds links. After an error some links may be blocked until Mend.
func (l *Links) Cut(ctx context.Context, fault string, links []harness.Link) (err error) {
	defer annotateError(&err, "cut %s", fault)
	if err := CheckName("fault", fault); err != nil {
		return err
	}

	return l.withLock(ctx, func(s *nodeSet) error {
		if err := s.validateLinks(links); err != nil {
			return err
		}
		if l.cuts[fault] == nil {
			l.cuts[fault] = linkCounts{}
		}
		for _, link := range links {
			l.cuts[fault][link] += 0 // a link that is cut again keeps its count
			l.dirty[filteringNode(link)] = true
		}
		return l.rewriteDirtyRules(ctx, s)
	})
}

// Mend heals the partition of one fault. It may be retried after an error.
func (l *Links) Mend(ctx context.Context, fault string) (err error) {
	defer annotateError(&err, "heal %s", fault)
	return l.withLock(ctx, func(s *nodeSet) error {
		for link := range l.cuts[fault] {
			l.dirty[filteringNode(link)] = true
		}
		delete(l.cuts, fault)
		return l.rewriteDirtyRules(ctx, s)
	})
}

// rewriteDirtyRules replaces the rules of all dirty nodes concurrently. A node where that fails
// stays dirty. The caller holds the lock.
func (l *Links) rewriteDirtyRules(ctx context.Context, s *nodeSet) error {
	maps.DeleteFunc(l.dirty, func(id harness.NodeID, _ bool) bool { return s.isAbsent(id) })
	ids := slices.Sorted(maps.Keys(l.dirty))
	done := make([]bool, len(ids))
	err := forEachNode(ids, func(i int, id harness.NodeID) (err error) {
		defer annotateError(&err, "rules of %s", id)
		_, err = s.node(id).Shell.Run(ctx, l.renderRules(s, id), rulesCommand("apply", s.backend)...)
		done[i] = err == nil
		return err
	})

	for i, id := range ids {
		if done[i] {
			delete(l.dirty, id)
		}
	}
	return err
}

// renderRules renders a node's rules for the active faults. The caller holds the lock.
func (l *Links) renderRules(s *nodeSet, id harness.NodeID) string {
	faults := map[harness.NodeID]linkFaults{} // keyed by remoteEnd
	for _, fault := range slices.Sorted(maps.Keys(l.cuts)) {
		for link := range l.cuts[fault] {
			if filteringNode(link) == id {
				f := faults[remoteEnd(link)]
				f.cuts = append(f.cuts, fault)
				faults[remoteEnd(link)] = f
			}
		}
	}

	for _, fault := range slices.Sorted(maps.Keys(l.shapings)) {
		sh := l.shapings[fault]
		for link := range sh.links {
			if link.To == id {
				faults[link.From] = sh.addTo(faults[link.From], fault)
			}
		}
	}
	return l.exemptPortRules() + renderNodeRules(peersOf(id, s.ids(), s.locate), s.locate(id).Clients, faults)
}

// Dropped counts the packets that the fault has dropped so far, by link. Where faults overlap, each
// counts what it would have dropped alone. Probes do not count.
func (l *Links) Dropped(ctx context.Context, fault string) (dropped map[harness.Link]uint64, err error) {
	defer annotateError(&err, "packets dropped by %s", fault)
	// The lock prevents Move from transferring the counters while they are read.
	err = l.withLock(ctx, func(s *nodeSet) error {
		dropped, err = l.droppedCountsLocked(ctx, s, fault)
		return err
	})
	return dropped, err
}

// droppedCountsLocked is Dropped for a caller that holds the lock.
func (l *Links) droppedCountsLocked(ctx context.Context, s *nodeSet, fault string) (linkCounts, error) {
	links, active := l.cuts[fault]
	if !active {
		return nil, errNotActive
	}

	counts, err := s.readCounters(ctx, slices.DeleteFunc(filteringNodes(maps.Keys(links)), s.isAbsent))
	if err != nil {
		return nil, err
	}

	dropped := maps.Clone(links)
	for link := range links {
		for _, part := range cutRuleSuffixes {
			dropped[link] += counts[filteringNode(link)][cutMark(remoteEnd(link), fault, part)]
		}
	}
	return dropped, nil
}

// ruleCounters are packet counts, by node and by the mark of the rule.
type ruleCounters map[harness.NodeID]map[string]uint64

// readCounters reads the counters of several nodes concurrently.
func (s *nodeSet) readCounters(ctx context.Context, ids []harness.NodeID) (ruleCounters, error) {
	read := make([]map[string]uint64, len(ids))
	err := forEachNode(ids, func(i int, id harness.NodeID) (err error) {
		defer annotateError(&err, "counters of %s", id)
		n := s.node(id)
		if n.Inspector != nil && s.backend == "nft" {
			read[i], err = n.Inspector.readCounters(ctx)
			return err
		}

		saved, err := n.Shell.Run(ctx, "", rulesCommand("save", s.backend)...)
		if err == nil {
			read[i], err = parseCounters(saved)
		}
		return err
	})

	all := ruleCounters{}
	for i, id := range ids {
		all[id] = read[i]
	}
	return all, err
}
