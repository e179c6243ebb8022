package monitor

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// hintsWithin is enough time after the reply to try all nodes in turn.
const hintsWithin = 5 * time.Second

// checkWrite wants a write on the coordinator's disk, and soon on or for each owner of each layout.
func (l *life) checkWrite(v *visit, n int) {
	r, f := v.request, l.fateOf(v.request.key)
	has := func(events version.Vector) bool {
		return slices.ContainsFunc(f.dots[r.write.WriteID], events.Covers)
	}
	own := l.copies[r.key][""]
	if r.write.Options.Durability != store.DurabilityNone && l.steady(v.knew) &&
		l.owns(v, n) && has(own.events(false)) && !has(own.events(true)) {
		l.flaw(harness.LostCopy, "it acknowledged %v that it has not synced", r)
	}
	l.within(hintsWithin, func() {
		l.checkPatience(r)
		for _, layout := range v.knew.Live() {
			for _, o := range preferred(layout, r.key, n) {
				if !has(f.reached[o]) && !l.damage && l.full < v.began {
					l.flaw(harness.Neglected, "%v has reached neither %s nor a hint for it", r, o)
				}
			}
		}
	})
}

// checkPatience wants the first stand-in for a silent owner asked long before the call times out.
func (l *life) checkPatience(r *request) {
	first := map[store.NodeID]time.Duration{}
	for _, c := range r.calls {
		q, _ := c.asks.(*storepb.ReplicaMergeRequest)
		owner := store.NodeID(q.GetHintFor())
		if asked := first[owner]; asked > 0 && c.began-asked > 2*prompt && !r.twice &&
			l.full < r.began {
			l.flaw(harness.Needless, "%v waited %v for %s before it asked a stand-in", r,
				(c.began - asked).Round(time.Millisecond), owner)
		}
		if delete(first, owner); owner == "" {
			first[c.to] = c.began
		}
	}
}
