package invariant

import (
	"slices"

	"cartwheel/harness/reference/sim/disk"
	"cartwheel/store/admin"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// checkIdentityAfterRestart compares a new process's identity with that of the previous one. A node
// must keep its number, and after a crash it must use a new incarnation.
func (ps *processState) checkIdentityAfterRestart(last *processState, st admin.Status) {
	ps.identity = storage.Identity{Node: st.NodeNumber, Incarnation: st.Incarnation}
	if last != nil {
		ps.checkGapsSurviveRestart(last)
	}
	if last == nil || last.node == nil {
		return
	}

	raised := ps.identity.Incarnation > last.identity.Incarnation
	if ps.DiskCondition() == disk.RolledBack && ps.identity.Node == last.identity.Node && !raised {
		ps.forgottenActors = last.issuedActors // the disk is from before the last process began
	}
	if ps.anyDiskDamaged {
		return
	}

	switch step := ps.identity.Incarnation - last.identity.Incarnation; {
	case step > 100: // also catches a decrease, which wraps around
		ps.recordViolation(truthfulStatus, "its incarnation has jumped from %d to %d",
			last.identity.Incarnation, ps.identity.Incarnation)
	case last.DiskCondition() == disk.PoweredOff && !last.closedCleanly && !raised:
		ps.recordViolation(newActorsAfterCrash, "it has crashed, and goes on with the same incarnation")
	case ps.identity.Node != last.identity.Node:
		ps.recordViolation(stableIdentity, "it has taken a new identity")
	}
}

// checkDots verifies that each version of a copy is the only write with its dot, and records the
// actors that this process has begun.
func (ps *processState) checkDots(c *storedCopy) {
	writes := ps.historyOf(c.Key).writeByDot
	for _, v := range c.Set.Versions {
		other, known := writes[v.Dot]
		if known && other != v.WriteID {
			ps.recordViolation(dotsAreUnique, "another write has the dot %v of %v", v.Dot, c)
		}
		writes[v.Dot] = v.WriteID

		if !known && v.Dot.Node == ps.identity.Node && v.Dot.Epoch == v.Dot.Counter {
			ps.issuedActors[v.Dot.Actor] = true
		}
	}
}

// checkRollbackReported verifies that a node has logged an error before it stores an event of its
// own from after the snapshot that it runs on.
func (ps *processState) checkRollbackReported(c *storedCopy) {
	if !ps.raisedAlarm && slices.ContainsFunc(c.Set.Vector, func(d version.Dot) bool {
		return ps.forgottenActors[d.Actor]
	}) {
		ps.recordViolation(rollbacksAreReported, "%v has events that it had forgotten, and it reports nothing", c)
	}
}
