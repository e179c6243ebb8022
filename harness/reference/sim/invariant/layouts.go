package invariant

import (
	"cmp"
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storepb"
)

// A seenLayoutVersion is a layout version that some node has seen.
type seenLayoutVersion struct {
	toCopy       map[store.NodeID][]*storedCopy // the records that each new owner must copy
	usedForReads bool                           // some node has used it for reads
}

// checkLayouts checks each layout version when it first appears, and when reads first use it.
func (ps *processState) checkLayouts() {
	h := ps.layouts()
	if h.Stamp().Number < ps.newestLayout && !ps.damaged {
		ps.recordViolation(layoutsOnlyAdvance, "it has forgotten version %d of the layout", ps.newestLayout)
	}
	if ps.newestLayout = h.Stamp().Number; !h.Joined() {
		return
	}

	if h.Settled() && h.Stamp().Number > ps.settledLayout.Stamp().Number {
		ps.settledLayout = h
	}

	v := h.Newest()
	if was := ps.layoutAtLastCall; v.Kind == transition.Sweep && was.Kind != v.Kind && was.Number == v.Number {
		ps.recordViolation(layoutsOnlyAdvance, "a sweep has replaced an operator's version %d", v.Number)
	}

	ps.layoutAtLastCall = v
	c := ps.changes[v.ID]
	if c == nil {
		c = &seenLayoutVersion{usedForReads: len(h.Live()) != 2} // check only a single pending version
		ps.changes[v.ID] = c
		for _, m := range v.Layout.Members() {
			if h.Fenced(m.ID) {
				ps.recordViolation(oldLayoutsAreFenced, "version %d of the layout has %s, which was removed",
					v.Number, m.ID)
			}
		}
		if from := h.Oldest().Layout; !c.usedForReads && from.Digest() != v.Layout.Digest() {
			c.toCopy = ps.recordsToCopy(h)
			if problem := cmp.Or(describeUnfairLayout(v.Layout), describeWastefulMoves(from, v.Layout)); problem != "" {
				ps.recordViolation(fairLayouts, "in version %d of the layout %s", v.Number, problem)
			}
		}
	}

	if synced := h.Notes(ps.ID).Synced; synced == v.Number && !h.Settled() {
		for _, n := range h.Waits() {
			if h.Notes(n).Acked < synced {
				ps.recordViolation(dataMovesBeforeReads, "it copied for version %d before %s wrote by it", synced, n)
			}
		}
	}

	if !c.usedForReads && h.Read().ID == v.ID {
		ps.checkDataMoved(v, c)
		c.usedForReads, c.toCopy = true, nil
	}
}

func (m *Monitor) recordsToCopy(h transition.History) map[store.NodeID][]*storedCopy {
	all, from, to := map[store.NodeID][]*storedCopy{}, h.Oldest().Layout, h.Newest().Layout
	for id, s := range m.processes {
		for c := range s.recordsHeldBefore(m.now - promptLatency) {
			for _, o := range to.Owners(c.Partition) {
				if c.isSynced() && !h.Fenced(id) && from.Owns(id, c.Partition) && !from.Owns(o, c.Partition) {
					all[o] = append(all[o], c)
				}
			}
		}
	}
	return all
}

// checkDataMoved verifies, when reads switch to a new layout, that all members know it and that the
// new owners have copied the older records.
func (ps *processState) checkDataMoved(v transition.Version, c *seenLayoutVersion) {
	for _, m := range v.Layout.Members() {
		if o := ps.processes[m.ID]; o != nil && o.isHealthy() && o.node != nil &&
			o.layouts().Stamp().Number < v.Number {
			ps.recordViolation(dataMovesBeforeReads, "it reads by version %d, which %s does not know", v.Number, m.ID)
		}
		for _, was := range c.toCopy[m.ID] {
			if was.mustExist() && ps.lacksVersions(m.ID, was) {
				ps.recordViolation(dataMovesBeforeReads, "it reads by version %d, but %s has not copied key %q",
					v.Number, m.ID, was.Key)
			}
		}
	}
}

// checkOldRequestsAwaited verifies that a layout change waits for the requests that began under the
// old layout.
func (ps *processState) checkOldRequestsAwaited(v *servedCall) {
	noted := ps.layouts().Notes(ps.ID)
	if write := v.request.write != nil; write && noted.Acked > v.layoutsAtStart.Newest().Number ||
		!write && noted.SyncAcked > max(v.layoutsAtStart.Read().Number, v.layoutsAtStart.Notes(ps.ID).SyncAcked) {
		ps.recordViolation(dataMovesBeforeReads, "a change of the layout did not wait for %v", v.request)
	}
}

// acceptsStamp reports whether a request with stamp s uses a layout that is live in h, or a newer
// one.
func acceptsStamp(h transition.History, s *storepb.Stamp) bool {
	return s.GetVersion() > h.Stamp().Number ||
		slices.ContainsFunc(h.Live(), func(v transition.Version) bool { return v.ID == s.GetId() })
}
