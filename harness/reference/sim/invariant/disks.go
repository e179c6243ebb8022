package invariant

import (
	"cmp"
	"slices"

	"cartwheel/harness/reference/sim/disk"
	"cartwheel/store"
	"cartwheel/store/ring/transition"
	"cartwheel/store/version"
)

// tornWritesMax is the number of final writes that a corrupted log may lose unnoticed. Corruption
// at the end of a log is indistinguishable from a power loss.
const tornWritesMax = 2

// checkDiskRead compares a copy that the node has read from disk with what it last wrote.
func (ps *processState) checkDiskRead(c *storedCopy) {
	was := ps.copies[c.Key][c.Target]
	switch {
	case was == nil:
	case was.Set.Equal(c.Set):
		if was.isSynced() || was.engine == c.engine {
			return
		}
	case was.mustExist():
		ps.recordViolation(copiesOnlyGrow, "%v is not what it wrote there", c)
	case was.batchNumber+tornWritesMax <= was.engine.synced && ps.DiskCondition() == disk.Damaged:
		if !ps.loggedError {
			ps.recordViolation(damageIsRepaired, "damage has undone a write of %v, and it has not noticed", c)
		}
		if c.Target == "" {
			ps.lost[c.Key] = was
		}
	}
	ps.setCopy(c)
}

// checkDiskWrite checks a write or deletion of a copy.
func (ps *processState) checkDiskWrite(c *storedCopy) {
	was, h, owner := ps.copies[c.Key][c.Target], ps.historyOf(c.Key), cmp.Or(c.Target, ps.ID)
	c.priorDurableVector = was.versionVector(true)
	ps.setCopy(c)
	ps.checkDots(c)
	ps.checkRollbackReported(c)
	for _, n := range slices.Compact([]store.NodeID{owner, ps.ID}) {
		h.everStoredByNode[n] = h.everStoredByNode[n].Join(c.Set.Vector)
	}

	for _, v := range ps.recordVersions(c) {
		ps.checkTimestampAdvances(v, was)
	}
	if c.Target == "" {
		ps.lastWriteAt = ps.now
	}

	switch {
	case was == nil:
	case c.Set.IsZero():
		ps.checkCopySafeToDelete(was)
	case was.mustExist() && !version.Merge(was.Set, c.Set).Equal(c.Set):
		ps.recordViolation(copiesOnlyGrow, "it replaced %v by one that knows less", c)
	}
}

// checkCopySafeToDelete verifies that a copy was safe to delete: it had no live values, or its
// owners have it.
func (ps *processState) checkCopySafeToDelete(c *storedCopy) {
	if c.Target == "" && c.isCollectable() {
		ps.checkCollectedTombstone(c)
	}

	h := ps.layouts()
	if !c.mustExist() || !h.Joined() || c.Target != "" && !ps.lacksVersions(c.Target, c) {
		return
	}

	// The layout may have changed since the node began to hand the copy over.
	if !slices.ContainsFunc(h.Live(), func(v transition.Version) bool {
		return !slices.ContainsFunc(v.Layout.Owners(c.Partition), func(o store.NodeID) bool {
			return !h.Fenced(o) && ps.lacksVersions(o, c)
		})
	}) {
		ps.recordViolation(handoffBeforeDelete, "it deleted %v, which not all of %v have", c, h.Owners(c.Partition))
	}
}

// checkLostRecordRecovered verifies that a node does not serve a record that was lost to corruption
// until it has recovered the versions that the other owners had.
func (ps *processState) checkLostRecordRecovered(key store.Key, answer []byte) {
	was, h := ps.lost[key], ps.layouts()
	if was == nil || h.Stamp().Number > 1 || ps.covers(key, decodeSet(answer).Vector, was.Set) {
		return
	}
	for id, other := range ps.processes {
		if c := other.copies[key][""]; c.mustExist() && c.since < was.since+promptLatency &&
			!ps.lacksVersions(id, was) {
			ps.recordViolation(damageIsRepaired, "damage has taken %v, and it answers without it", was)
		}
	}
}
