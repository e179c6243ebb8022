package monitor

import (
	"slices"

	"cartwheel/store"
	"cartwheel/store/storage"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// retired decodes version vector entries by key. It ignores decoding errors, because the receiver
// rejects those.
func retired(all []*storepb.Retired) map[store.Key]version.Vector {
	out := map[store.Key]version.Vector{}
	for _, r := range all {
		out[store.Key(r.GetKey())], _ = storage.DecodeEntries(r.GetEntries())
	}
	return out
}

// spent reports whether a copy's vector has this entry, but the copy has no version from that
// actor.
func (c *held) spent(entry version.Dot) bool {
	return c.Set.Vector.At(entry.Actor) == entry.Counter &&
		!slices.ContainsFunc(c.Set.Versions, func(v version.Version) bool {
			return v.Dot.Actor == entry.Actor
		})
}

// checkRetired verifies that a node confirms and then prunes exactly the vector entries that its
// records do not need. It may keep those of its own actors.
func (l *life) checkRetired(v *servedCall, q *storepb.ReapRequest, a *storepb.ReapReply) {
	confirmed := retired(a.GetRetired())
	for key, asked := range retired(q.GetRetired()) {
		c := l.copies[key][""]
		if !c.certain() || c.since >= v.began || l.damage {
			continue
		}
		for _, entry := range asked {
			switch is := confirmed[key].Covers(entry); {
			case is && !c.spent(entry):
				l.violates(answersMatchDisk, "it lets an entry go that %v needs", c)
			case is || !c.spent(entry) || entry.Node == l.identity.Node ||
				c.pruned:
			default:
				l.violates(vectorsArePruned, "it keeps an entry that %v does not need", c)
			}
		}
	}
}

// checkRecalled verifies that the reply to a session read includes pruned entries, since the
// session's floor may contain them.
func (l *life) checkRecalled(v *servedCall, q *storepb.ReplicaGetRequest, state []byte) {
	if c := l.copies[store.Key(q.GetKey())][""]; q.GetRecall() && c.certain() && c.pruned &&
		c.since < v.began && !decoded(state).Vector.Includes(c.Set.Vector) {
		l.violates(answersMatchDisk, "it does not recall the pruned entries of %v", c)
	}
}

// checkFetched verifies that a node sends pruned entries together with their records.
func (l *life) checkFetched(v *servedCall, q *storepb.FetchRequest, a *storepb.FetchReply) {
	pruned := retired(a.GetPruned())
	for i, state := range a.GetStates() {
		c := l.copies[store.Key(q.GetKeys()[i])][""]
		if c.certain() && c.pruned && c.since < v.began &&
			!decoded(state).Vector.Join(pruned[c.Key]).Includes(c.Set.Vector) {
			l.violates(answersMatchDisk, "it sends %v without its pruned entries", c)
		}
	}
}

// checkKept verifies that a node stores the pruned entries that it has fetched.
func (l *life) checkKept(a *storepb.FetchReply) {
	during := l.transfer()
	for key, entries := range retired(a.GetPruned()) {
		l.within(prompt, func() {
			if c := l.copies[key][""]; c.certain() && !c.dead() && l.transfer() == during &&
				!c.Set.Vector.Includes(entries) {
				l.violates(prunedEntriesSurvive, "it has copied %v without its pruned entries", c)
			}
		})
	}
}

// checkIssued verifies that a node's new version has a later timestamp than the versions that it
// held, even with clock skew. Hints are skipped, because the version may only have been merged
// into one.
func (l *life) checkIssued(v version.Version, was *held) {
	if v.Dot.Node == l.identity.Node && was.certain() && was.Target == "" &&
		slices.ContainsFunc(was.Set.Versions, func(old version.Version) bool {
			return old.Stamp >= v.Stamp
		}) {
		l.violates(timestampsAdvance, "its write is not later than the versions of %v", was)
	}
}

// checkFormat verifies that versions are sent in the first release's format, unless one of them
// expires (docs/dev/FORMATS.md).
func (l *life) checkFormat(state []byte) {
	expires := slices.ContainsFunc(decoded(state).Versions, func(v version.Version) bool {
		return v.Expires != 0
	})
	if len(state) > 0 && expires == (state[0] == 1) {
		l.violates(compatibleFormat, "it sends versions in format %d, and expiry is %t", state[0],
			expires)
	}
}
