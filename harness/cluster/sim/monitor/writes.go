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
	l.checkAtOnce(v, n)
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

// checkAtOnce wants the other owners asked while the coordinator's own disk writes.
func (l *life) checkAtOnce(v *visit, n int) {
	r, f := v.request, l.fateOf(v.request.key)
	id := r.write.WriteID
	if id.IsZero() || len(f.dots[id]) != 1 || f.issued[id] <= v.began || !l.steady(v.knew) {
		return // it may have been repeated
	}
	for _, o := range preferred(v.knew.Read(), r.key, n) {
		c := sent[storepb.ReplicaMergeRequest](r, o)
		if c != nil && c.began > f.issued[id] && l.trusts(o, v.began) {
			l.flaw(harness.Needless, "%v waited for a disk before it asked %s", r, o)
		}
	}
}

// checkReply wants only disks counted that were asked to sync. The context must send the next write
// to an owner that coordinates, so that vectors stay short.
func (l *life) checkReply(v *visit, m *storepb.Meta) {
	r, disks := v.request, uint32(1)
	for _, c := range r.calls {
		if q, is := c.asks.(*storepb.ReplicaMergeRequest); is && !q.GetBuffered() {
			disks++
		}
	}
	if m.GetDurable() > disks {
		l.flaw(harness.LostCopy, "%v counts %d disks, and has asked %d to sync", r, m.GetDurable(),
			disks)
	}
	for _, o := range preferred(v.knew.Read(), r.key, int(m.GetN())) {
		if sent[storepb.ReplicaMergeRequest](r, o) == nil && l.steady(v.knew) &&
			!slices.ContainsFunc(m.GetReplies(), func(a *storepb.Reply) bool {
				return a.GetNode() == string(o)
			}) {
			l.flaw(harness.WrongAnswer, "%v does not say that it has passed over %s", r, o)
		}
	}
	// Clients notice a context that is wrong.
	next, _ := version.DecodeToken(r.key, v.answer.(*storepb.PutReply).GetContext())
	if l.steady(v.knew) && l.owns(v, int(m.GetN())) && next.Hint != l.ID {
		l.flaw(harness.Needless, "%v sends the next one to %q", r, next.Hint)
	}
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
