package monitor

import (
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// hintsWithin is the time after a reply that a coordinator needs to try all nodes in turn.
const hintsWithin = 5 * time.Second

// checkWrite verifies that a write is on the coordinator's disk, and that it soon reaches each
// owner in each live layout, or a hint for that owner.
func (l *life) checkWrite(v *servedCall, n int) {
	r, f := v.request, l.fateOf(v.request.key)
	has := func(events version.Vector) bool {
		return slices.ContainsFunc(f.dots[r.write.WriteID], events.Covers)
	}
	own := l.copies[r.key][""]
	if r.write.Options.Durability != store.DurabilityNone && l.steady(v.knew) &&
		l.owns(v, n) && has(own.events(false)) && !has(own.events(true)) {
		l.violates(durableAcks, "it acknowledged %v that it has not synced", r)
	}
	l.within(hintsWithin, func() {
		for _, layout := range v.knew.Live() {
			for _, o := range preferred(layout, r.key, n) {
				if !has(f.reached[o]) && !l.damage && l.full < v.began {
					l.violates(writesReachOwners, "%v has reached neither %s nor a hint for it", r, o)
				}
			}
		}
	})
}

// checkReply verifies that a write's reply counts as durable only the replicas that were asked to
// sync, and lists every owner that was skipped.
func (l *life) checkReply(v *servedCall, m *storepb.Meta) {
	r, disks := v.request, uint32(1)
	for _, c := range r.calls {
		if q, is := c.req.(*storepb.ReplicaMergeRequest); is && !q.GetBuffered() {
			disks++
		}
	}
	if m.GetDurable() > disks {
		l.violates(durableAcks, "%v counts %d disks, and has asked %d to sync", r, m.GetDurable(),
			disks)
	}
	for _, o := range preferred(v.knew.Read(), r.key, int(m.GetN())) {
		if sent[storepb.ReplicaMergeRequest](r, o) == nil && l.steady(v.knew) &&
			!slices.ContainsFunc(m.GetReplies(), func(a *storepb.Reply) bool {
				return a.GetNode() == string(o)
			}) {
			l.violates(truthfulReplies, "%v does not say that it has passed over %s", r, o)
		}
	}
}
