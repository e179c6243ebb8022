package monitor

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

// repairsWithin is the time after a reply within which read repair must begin, including the wait
// for late answers.
const repairsWithin = 500 * time.Millisecond

// checkRead checks a read that succeeded while the layout was stable.
func (l *life) checkRead(v *servedCall, m *storepb.Meta) {
	r, owners := v.request, preferred(v.knew.Read(), v.request.key, int(m.GetN()))
	// Ignore an invalid context: the history checkers detect that.
	result, _ := version.DecodeToken(r.key, v.answer.(*storepb.GetReply).GetContext())
	f, behind := l.fateOf(r.key), 0
	for _, o := range owners {
		if !f.reached[o].Includes(result.Vector) {
			behind++
		}
		// A read with sampled repair may skip owners, but must ask them if it becomes slow.
		asked := sent[storepb.ReplicaGetRequest](r, o)
		if r.floor && asked != nil && !asked.req.(*storepb.ReplicaGetRequest).GetRecall() {
			l.violates(readsAskOwners, "%v has a floor, and did not ask %s for pruned entries", r, o)
		}
		if o != l.ID && l.trusts(o, v.began) && (asked == nil || asked.began > v.began+prompt) &&
			(r.repair != store.RepairSampled || l.now > v.began+prompt) {
			l.violates(readsAskOwners, "%v did not ask the owner %s in time", r, o)
		}
	}
	if r.repair == store.RepairBlocking && behind >= int(m.GetNeed()) && l.known == 1 && !l.damage {
		l.violates(readsRepair, "%v with blocking repair left %d owners behind", r, behind)
	}
	if !r.floor { // a session read may get several answers from one node
		l.within(repairsWithin, func() {
			for _, o := range owners {
				l.checkRepair(v, m, o, result.Vector)
			}
		})
	}
}

// checkSearch verifies that a sloppy session read asks every node before it gives up on reaching
// its floor (what the session has seen). Any node may hold a hint.
func (l *life) checkSearch(v *servedCall) {
	r := v.request
	behind, is := errors.AsType[*store.SessionError](v.err)
	if !is || behind.Meta.Rounds == 0 || r.strict || !l.steady(v.knew) {
		return
	}
	for _, n := range preferred(v.knew.Read(), r.key, ring.MembersMax) {
		if n != l.ID && l.trusts(n, v.began) && sent[storepb.ReplicaGetRequest](r, n) == nil {
			l.violates(readsAskOwners, "%v gave up on its floor, and had not asked %s", r, n)
		}
	}
}

// checkRepair verifies that read repair writes to owner o if it was stale, and not otherwise.
func (l *life) checkRepair(v *servedCall, m *storepb.Meta, o store.NodeID, result version.Vector) {
	r := v.request
	asked := sent[storepb.ReplicaGetRequest](r, o)
	// It answered too late.
	if asked == nil || asked.answer == nil || asked.ended > v.began+prompt/4 ||
		r.twice || !l.trusts(o, v.began) || !l.steady(v.knew) {
		return
	}
	had := asked.answer.(*storepb.ReplicaGetReply).GetState()
	behind := !decoded(had).Vector.Includes(result)
	if behind && slices.ContainsFunc(m.GetReplies(), func(a *storepb.Reply) bool {
		return a.GetNode() == string(o) && a.GetState() == storepb.Reply_OK
	}) {
		l.violates(truthfulReplies, "%v says that %s had its result", r, o)
	}
	switch mended := sent[storepb.ReplicaMergeRequest](r, o); {
	case mended == nil:
		if behind && r.repair != store.RepairNone {
			l.violates(readsRepair, "%v did not repair %s, which was behind", r, o)
		}
	case r.repair == store.RepairNone, asked.ended < mended.began &&
		bytes.Equal(had, mended.req.(*storepb.ReplicaMergeRequest).GetState()):
		l.violates(repairsNeedDifferences, "%v wrote its result back to %s", r, o)
	}
}
