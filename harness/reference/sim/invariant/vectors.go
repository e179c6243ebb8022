package invariant

import (
	"slices"

	"cartwheel/store"
	"cartwheel/store/storage"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// decodeRetiredEntries decodes version vector entries by key. It ignores decoding errors, because
// the receiver rejects those.
func decodeRetiredEntries(all []*storepb.Retired) map[store.Key]version.Vector {
	out := map[store.Key]version.Vector{}
	for _, r := range all {
		out[store.Key(r.GetKey())], _ = storage.DecodeEntries(r.GetEntries())
	}
	return out
}

// hasUnusedEntry reports whether a copy's vector has this entry, but the copy has no version from
// that actor.
func (c *storedCopy) hasUnusedEntry(entry version.Dot) bool {
	return c.Set.Vector.At(entry.Actor) == entry.Counter &&
		!slices.ContainsFunc(c.Set.Versions, func(v version.Version) bool {
			return v.Dot.Actor == entry.Actor
		})
}

// checkPruning verifies that a node confirms and then prunes exactly the vector entries that its
// records do not need. It may keep those of its own actors.
func (ps *processState) checkPruning(v *servedCall, q *storepb.ReapRequest, a *storepb.ReapReply) {
	confirmed := decodeRetiredEntries(a.GetRetired())
	for key, asked := range decodeRetiredEntries(q.GetRetired()) {
		c := ps.copies[key][""]
		if !c.mustExist() || c.since >= v.began || ps.anyDiskDamaged {
			continue
		}
		for _, entry := range asked {
			switch isConfirmed := confirmed[key].Covers(entry); {
			case isConfirmed && !c.hasUnusedEntry(entry):
				ps.recordViolation(answersMatchDisk, "it lets an entry go that %v needs", c)
			case isConfirmed || !c.hasUnusedEntry(entry) || entry.Node == ps.identity.Node || c.pruned:
			default:
				ps.recordViolation(vectorsArePruned, "it keeps an entry that %v does not need", c)
			}
		}
	}
}

// checkPrunedEntriesInRead verifies that the reply to a session read includes pruned entries, since
// the session's floor may contain them.
func (ps *processState) checkPrunedEntriesInRead(v *servedCall, q *storepb.ReplicaGetRequest, state []byte) {
	if c := ps.copies[store.Key(q.GetKey())][""]; q.GetRecall() && c.mustExist() && c.pruned &&
		c.since < v.began && !decodeSet(state).Vector.Includes(c.Set.Vector) {
		ps.recordViolation(answersMatchDisk, "it does not recall the pruned entries of %v", c)
	}
}

// checkPrunedEntriesSent verifies that a node sends pruned entries together with their records.
func (ps *processState) checkPrunedEntriesSent(v *servedCall, q *storepb.FetchRequest, a *storepb.FetchReply) {
	pruned := decodeRetiredEntries(a.GetPruned())
	for i, state := range a.GetStates() {
		c := ps.copies[store.Key(q.GetKeys()[i])][""]
		if c.mustExist() && c.pruned && c.since < v.began &&
			!decodeSet(state).Vector.Join(pruned[c.Key]).Includes(c.Set.Vector) {
			ps.recordViolation(answersMatchDisk, "it sends %v without its pruned entries", c)
		}
	}
}

// checkPrunedEntriesStored verifies that a node stores the pruned entries that it has fetched.
func (ps *processState) checkPrunedEntriesStored(a *storepb.FetchReply) {
	during := ps.currentTransfer()
	for key, entries := range decodeRetiredEntries(a.GetPruned()) {
		ps.checkAfter(promptLatency, func() {
			if c := ps.copies[key][""]; c.mustExist() && !c.isCollectable() &&
				ps.currentTransfer() == during && !c.Set.Vector.Includes(entries) {
				ps.recordViolation(prunedEntriesSurvive, "it has copied %v without its pruned entries", c)
			}
		})
	}
}

// checkTimestampAdvances verifies that a node's new version has a later timestamp than the versions
// that it held, even with clock skew. Hints are skipped, because the version may only have been
// merged into one.
func (ps *processState) checkTimestampAdvances(v version.Version, was *storedCopy) {
	if v.Dot.Node == ps.identity.Node && was.mustExist() && was.Target == "" &&
		slices.ContainsFunc(was.Set.Versions, func(old version.Version) bool {
			return old.Stamp >= v.Stamp
		}) {
		ps.recordViolation(timestampsAdvance, "its write is not later than the versions of %v", was)
	}
}

// checkCompatibleFormat verifies that versions are sent in the first release's format, unless one
// of them expires (docs/dev/FORMATS.md).
func (ps *processState) checkCompatibleFormat(state []byte) {
	expires := slices.ContainsFunc(decodeSet(state).Versions, func(v version.Version) bool {
		return v.Expires != 0
	})
	if len(state) > 0 && expires == (state[0] == 1) {
		ps.recordViolation(compatibleFormat, "it sends versions in format %d, and expiry is %t", state[0], expires)
	}
}
