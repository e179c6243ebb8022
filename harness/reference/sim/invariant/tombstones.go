package invariant

import (
	"cmp"
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// isCollectable reports whether every version of a copy is a tombstone, or can expire into one.
func (c *storedCopy) isCollectable() bool {
	return !slices.ContainsFunc(c.Set.Versions, func(v version.Version) bool {
		return !v.Tombstone && v.Expires == 0
	})
}

// checkReapOrder verifies the order of garbage collection: an owner is asked to delete only after
// it has reported ready and a sweep has followed.
func (ps *processState) checkReapOrder(q *storepb.ReapRequest, k *peerCallHistory) {
	deletes := q.GetStep() == storepb.ReapRequest_DROP || q.GetStep() == storepb.ReapRequest_PRUNE
	if deletes && len(q.GetLeaves())+len(q.GetRetired()) > 0 &&
		(k.reapReadyVersion == 0 || k.reapReadyVersion >= q.GetStamp().GetVersion()) {
		ps.recordViolation(tombstonesOutliveValues, "it sends a %v before a sweep has followed READY", q.GetStep())
	}
}

// checkCollectedTombstone verifies that a deleted tombstone was past its grace period, and that no
// member still holds a value that it superseded.
func (ps *processState) checkCollectedTombstone(tomb *storedCopy) {
	h, k := ps.layouts(), ps.historyOf(tomb.Key)
	k.collected = k.collected.Join(tomb.Set.Vector)
	if !ps.isInStableLayout(h) || !h.Owns(ps.ID, tomb.Partition) || ps.anyDiskDamaged {
		return
	}

	for _, v := range tomb.Set.Versions {
		// Clock skew may have made the stamp later.
		gone := time.Unix(0, cmp.Or(v.Expires, v.Stamp))
		if age := ps.latestWallTime.Sub(gone); age < ps.config.TombstoneGrace {
			ps.recordViolation(tombstonesOutliveValues, "it deleted %v %v too early",
				tomb, (ps.config.TombstoneGrace - age).Round(time.Millisecond))
		}
	}

	for id, other := range ps.processes {
		for _, c := range other.copies[tomb.Key] {
			if isMember(h, id) && c.mustExist() && slices.ContainsFunc(c.Set.Versions, func(v version.Version) bool {
				return !v.Tombstone && tomb.Set.Vector.Covers(v.Dot) && !tomb.Set.HasWrite(v.WriteID)
			}) {
				ps.recordViolation(tombstonesOutliveValues, "it deleted a tombstone while %s has the value in %v",
					id, c)
			}
		}
	}
}

// checkReapReply verifies that a node's replies during garbage collection agree with its disk.
func (ps *processState) checkReapReply(v *servedCall, q *storepb.ReapRequest, a *storepb.ReapReply) {
	if q.GetStep() == storepb.ReapRequest_READY && a.GetWaitsFor() == "" && ps.isHealthy() {
		for c := range ps.copiesHeldBefore(v.began - promptLatency) {
			if c.Target != "" || !v.layoutsAtStart.Owns(ps.ID, c.Partition) {
				ps.recordViolation(answersMatchDisk, "it lets tombstones go, and still has %v", c)
			}
		}
	}
	for _, i := range a.GetEqual() {
		key := store.Key(q.GetLeaves()[i].GetKey())
		if c := ps.copies[key][""]; !ps.damaged && (c == nil || !c.isCollectable() || !c.isSynced()) {
			ps.recordViolation(answersMatchDisk, "it confirms a tombstone of key %q that is not on its disk", key)
		}
	}
}
