package invariant

import (
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// writePropagationMax is the time after a reply that a coordinator needs to try all nodes in turn.
const writePropagationMax = 5 * time.Second

// checkWriteReachesOwners verifies that a write is on the coordinator's disk, and that it soon
// reaches each owner in each live layout, or a hint for that owner.
func (ps *processState) checkWriteReachesOwners(v *servedCall, n int) {
	r, h := v.request, ps.historyOf(v.request.key)
	has := func(events version.Vector) bool {
		return slices.ContainsFunc(h.dots[r.write.WriteID], events.Covers)
	}
	own := ps.copies[r.key][""]
	if r.write.Options.Durability != store.DurabilityNone && ps.isInStableLayout(v.layoutsAtStart) &&
		ps.ownsKey(v, n) && has(own.versionVector(false)) && !has(own.versionVector(true)) {
		ps.recordViolation(durableAcks, "it acknowledged %v that it has not synced", r)
	}

	ps.checkAfter(writePropagationMax, func() {
		for _, layout := range v.layoutsAtStart.Live() {
			for _, o := range preferredNodes(layout, r.key, n) {
				if !has(h.everStoredByNode[o]) && !ps.anyDiskDamaged && ps.lastHintRejection < v.began {
					ps.recordViolation(writesReachOwners, "%v has reached neither %s nor a hint for it", r, o)
				}
			}
		}
	})
}

// checkWriteReplyMeta verifies that a write's reply counts as durable only the replicas that were
// asked to sync, and lists every owner that was skipped.
func (ps *processState) checkWriteReplyMeta(v *servedCall, m *storepb.Meta) {
	r, disks := v.request, uint32(1)
	for _, c := range r.calls {
		if q, ok := c.req.(*storepb.ReplicaMergeRequest); ok && !q.GetBuffered() {
			disks++
		}
	}
	if m.GetDurable() > disks {
		ps.recordViolation(durableAcks, "%v counts %d disks, and has asked %d to sync", r, m.GetDurable(), disks)
	}

	for _, o := range preferredNodes(v.layoutsAtStart.Read(), r.key, int(m.GetN())) {
		if firstCallTo[storepb.ReplicaMergeRequest](r, o) == nil && ps.isInStableLayout(v.layoutsAtStart) &&
			!slices.ContainsFunc(m.GetReplies(), func(a *storepb.Reply) bool {
				return a.GetNode() == string(o)
			}) {
			ps.recordViolation(truthfulReplies, "%v does not say that it has passed over %s", r, o)
		}
	}
}
