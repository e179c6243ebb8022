package monitor

import (
	"cmp"
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storepb"
)

// A change is a layout version that some node has seen.
type change struct {
	owed map[store.NodeID][]*held // the records that each new owner must copy
	read bool                     // some node has used it for reads
}

// checkLayouts checks each layout version when it first appears, and when reads first use it.
func (l *life) checkLayouts() {
	h := l.layouts()
	if h.Stamp().Number < l.known && !l.damaged {
		l.violates(layoutsOnlyAdvance, "it has forgotten version %d of the layout", l.known)
	}
	if l.known = h.Stamp().Number; !h.Joined() {
		return
	}
	v := h.Newest()
	if was := l.newest; v.Kind == transition.Sweep && was.Kind != v.Kind && was.Number == v.Number {
		l.violates(layoutsOnlyAdvance, "a sweep has replaced an operator's version %d", v.Number)
	}
	l.newest = v
	c := l.changes[v.ID]
	if c == nil {
		c = &change{read: len(h.Live()) != 2} // check only a single pending version
		l.changes[v.ID] = c
		for _, m := range v.Layout.Members() {
			if h.Fenced(m.ID) {
				l.violates(oldLayoutsAreFenced, "version %d of the layout has %s, which was removed",
					v.Number, m.ID)
			}
		}
		if from := h.Oldest().Layout; !c.read && from.Digest() != v.Layout.Digest() {
			c.owed = l.owed(h)
			if wrong := cmp.Or(unfair(v.Layout), wasteful(from, v.Layout)); wrong != "" {
				l.violates(fairLayouts, "in version %d of the layout %s", v.Number, wrong)
			}
		}
	}
	if synced := h.Notes(l.ID).Synced; synced == v.Number && !h.Settled() {
		for _, n := range h.Waits() {
			if h.Notes(n).Acked < synced {
				l.violates(dataMovesFirst, "it copied for version %d before %s wrote by it",
					synced, n)
			}
		}
	}
	if !c.read && h.Read().ID == v.ID {
		l.checkMoved(v, c)
		c.read, c.owed = true, nil
	}
}

func (m *Monitor) owed(h transition.History) map[store.NodeID][]*held {
	all, from, to := map[store.NodeID][]*held{}, h.Oldest().Layout, h.Newest().Layout
	for id, l := range m.lives {
		for c := range l.records(m.now - prompt) {
			for _, o := range to.Owners(c.Partition) {
				if c.synced() && !h.Fenced(id) && from.Owns(id, c.Partition) &&
					!from.Owns(o, c.Partition) {
					all[o] = append(all[o], c)
				}
			}
		}
	}
	return all
}

// checkMoved verifies, when reads switch to a new layout, that all members know it and that the
// new owners have copied the older records.
func (l *life) checkMoved(v transition.Version, c *change) {
	for _, m := range v.Layout.Members() {
		if o := l.lives[m.ID]; o != nil && o.well() && o.node != nil &&
			o.layouts().Stamp().Number < v.Number {
			l.violates(dataMovesFirst, "it reads by version %d, which %s does not know",
				v.Number, m.ID)
		}
		for _, was := range c.owed[m.ID] {
			if was.certain() && l.lacks(m.ID, was) {
				l.violates(dataMovesFirst, "it reads by version %d, but %s has not copied key %q",
					v.Number, m.ID, was.Key)
			}
		}
	}
}

// checkAwaited verifies that a layout change waits for the requests that began under the old
// layout.
func (l *life) checkAwaited(v *servedCall) {
	noted := l.layouts().Notes(l.ID)
	if write := v.request.write != nil; write && noted.Acked > v.knew.Newest().Number ||
		!write && noted.SyncAcked > max(v.knew.Read().Number, v.knew.Notes(l.ID).SyncAcked) {
		l.violates(dataMovesFirst, "a change of the layout did not wait for %v", v.request)
	}
}

// serves reports whether a request with stamp s uses a layout that is live in h, or a newer one.
func serves(h transition.History, s *storepb.Stamp) bool {
	return s.GetVersion() > h.Stamp().Number || slices.ContainsFunc(h.Live(),
		func(v transition.Version) bool { return v.ID == s.GetId() })
}
