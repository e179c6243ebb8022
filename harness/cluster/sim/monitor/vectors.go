package monitor

import (
	"slices"

	"cartwheel/store"
	"cartwheel/store/storage"
	"cartwheel/store/storepb"
	"cartwheel/store/version"
)

// retired decodes entries of vectors by their keys. The receiver refuses what is wrong.
func retired(all []*storepb.Retired) map[store.Key]version.Vector {
	out := map[store.Key]version.Vector{}
	for _, r := range all {
		out[store.Key(r.GetKey())], _ = storage.DecodeEntries(r.GetEntries())
	}
	return out
}

// spent reports whether a copy has an entry, and no version of its actor.
func (c *held) spent(entry version.Dot) bool {
	return c.Set.Vector.At(entry.Actor) == entry.Counter &&
		!slices.ContainsFunc(c.Set.Versions, func(v version.Version) bool {
			return v.Dot.Actor == entry.Actor
		})
}

// checkRetired wants a node to confirm, and then to prune, the entries that its records do not
// need. It may keep those of its own actors.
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

// checkRecalled wants pruned entries shown to a session, whose floor may have them.
func (l *life) checkRecalled(v *servedCall, q *storepb.ReplicaGetRequest, state []byte) {
	if c := l.copies[store.Key(q.GetKey())][""]; q.GetRecall() && c.certain() && c.pruned &&
		c.since < v.began && !decoded(state).Vector.Includes(c.Set.Vector) {
		l.violates(answersMatchDisk, "it does not recall the pruned entries of %v", c)
	}
}

// checkFetched wants pruned entries to move with their records.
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

// checkKept wants the node that has fetched them to keep them.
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

// checkIssued wants a node's new version later than those that it held, whatever its clock shows.
// A hint says nothing: the version may have been merged into it.
func (l *life) checkIssued(v version.Version, was *held) {
	if v.Dot.Node == l.identity.Node && was.certain() && was.Target == "" &&
		slices.ContainsFunc(was.Set.Versions, func(old version.Version) bool {
			return old.Stamp >= v.Stamp
		}) {
		l.violates(timestampsAdvance, "its write is not later than the versions of %v", was)
	}
}

// checkFormat wants versions sent so that nodes of the first release can read them, unless one
// expires (docs/COMPATIBILITY.md).
func (l *life) checkFormat(state []byte) {
	expires := slices.ContainsFunc(decoded(state).Versions, func(v version.Version) bool {
		return v.Expires != 0
	})
	if len(state) > 0 && expires == (state[0] == 1) {
		l.violates(compatibleFormat, "it sends versions in format %d, and expiry is %t", state[0],
			expires)
	}
}
