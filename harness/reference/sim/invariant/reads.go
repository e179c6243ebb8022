package invariant

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// readRepairDelayMax is the time after a reply within which read repair must begin, including the
// wait for late answers.
const readRepairDelayMax = 500 * time.Millisecond

// checkStableLayoutRead checks a read that succeeded while the layout was stable.
func (ps *processState) checkStableLayoutRead(v *servedCall, m *storepb.Meta) {
	r, owners := v.request, preferredNodes(v.layoutsAtStart.Read(), v.request.key, int(m.GetN()))

	// Ignore an invalid context: the history checkers detect that.
	result, _ := version.DecodeToken(r.key, v.answer.(*storepb.GetReply).GetContext())
	h, behind := ps.historyOf(r.key), 0
	for _, o := range owners {
		if !h.everStoredByNode[o].Includes(result.Vector) {
			behind++
		}
		// A read with sampled repair may skip owners, but must ask them if it becomes slow.
		asked := firstCallTo[storepb.ReplicaGetRequest](r, o)
		if o != ps.ID && ps.isPeerResponsive(o, v.began) && (asked == nil || asked.began > v.began+promptLatency) &&
			(r.repair != store.RepairSampled || ps.now > v.began+promptLatency) {
			ps.recordViolation(readsAskOwners, "%v did not ask the owner %s in time", r, o)
		}
	}

	ps.checkAbsenceIsConfirmed(v, m, owners)
	if r.repair == store.RepairBlocking && behind >= int(m.GetNeed()) && ps.newestLayout == 1 && !ps.anyDiskDamaged {
		ps.recordViolation(readsRepair, "%v with blocking repair left %d owners behind", r, behind)
	}
	if !r.isSessionRead { // a session read may get several answers from one node
		ps.checkAfter(readRepairDelayMax, func() {
			for _, o := range owners {
				ps.checkReadRepair(v, m, o, result.Vector)
			}
		})
	}
}

// checkAbsenceIsConfirmed verifies that a read which returns no value has heard from R owners, or
// from all owners that answer. Fallback nodes know nothing of most keys.
func (ps *processState) checkAbsenceIsConfirmed(v *servedCall, m *storepb.Meta, owners []store.NodeID) {
	isValue := func(s *storepb.Version) bool { return !s.GetTombstone() }
	if slices.ContainsFunc(v.answer.(*storepb.GetReply).GetVersions(), isValue) {
		return
	}

	unheard := slices.DeleteFunc(slices.Clone(owners), func(o store.NodeID) bool {
		return slices.ContainsFunc(m.GetReplies(), func(a *storepb.Reply) bool {
			return a.GetNode() == string(o) && a.GetState() < storepb.Reply_FAILED
		})
	})
	if len(owners)-len(unheard) >= int(m.GetNeed()) {
		return
	}

	for _, o := range unheard {
		if o != ps.ID && ps.isPeerResponsive(o, v.began) {
			ps.recordViolation(readsAskOwners, "%v returned no value before the owner %s had answered", v.request, o)
		}
	}
}

// checkSessionReadAsksAll verifies that a sloppy session read asks every node before it gives up on
// reaching its floor (what the session has seen). Any node may hold a hint.
func (ps *processState) checkSessionReadAsksAll(v *servedCall) {
	r := v.request
	behind, ok := errors.AsType[*store.SessionError](v.err)
	if !ok || behind.Meta.Rounds == 0 || r.strict || !ps.isInStableLayout(v.layoutsAtStart) {
		return
	}
	for _, n := range preferredNodes(v.layoutsAtStart.Read(), r.key, ring.MembersMax) {
		if n != ps.ID && ps.isPeerResponsive(n, v.began) && firstCallTo[storepb.ReplicaGetRequest](r, n) == nil {
			ps.recordViolation(readsAskOwners, "%v gave up on its floor, and had not asked %s", r, n)
		}
	}
}

// checkReadRepair verifies that read repair writes to owner o if it was stale, and not otherwise.
func (ps *processState) checkReadRepair(v *servedCall, m *storepb.Meta, o store.NodeID, result version.Vector) {
	r := v.request
	asked := firstCallTo[storepb.ReplicaGetRequest](r, o)
	// It answered too late.
	if asked == nil || asked.answer == nil || asked.ended > v.began+promptLatency/4 ||
		r.duplicateID || !ps.isPeerResponsive(o, v.began) || !ps.isInStableLayout(v.layoutsAtStart) {
		return
	}

	had := asked.answer.(*storepb.ReplicaGetReply).GetState()
	behind := !decodeSet(had).Vector.Includes(result)
	if behind && slices.ContainsFunc(m.GetReplies(), func(a *storepb.Reply) bool {
		return a.GetNode() == string(o) && a.GetState() == storepb.Reply_OK
	}) {
		ps.recordViolation(truthfulReplies, "%v says that %s had its result", r, o)
	}

	switch mended := firstCallTo[storepb.ReplicaMergeRequest](r, o); {
	case mended == nil:
		if behind && r.repair != store.RepairNone {
			ps.recordViolation(readsRepair, "%v did not repair %s, which was behind", r, o)
		}
	case r.repair == store.RepairNone,
		asked.ended < mended.began && bytes.Equal(had, mended.req.(*storepb.ReplicaMergeRequest).GetState()):
		ps.recordViolation(repairsNeedDifferences, "%v wrote its result back to %s", r, o)
	}
}
