package invariant

import (
	"cmp"
	"slices"
	"strings"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/storepb"
)

// checkKeyPageComplete verifies that a page of keys contains every record of the node within the
// page's range.
func (ps *processState) checkKeyPageComplete(
	v *servedCall, q *storepb.ReplicaListRequest, a *storepb.ReplicaListReply,
) {
	prefix, after := string(q.GetPrefix()), string(q.GetAfter())
	if after > prefix && !strings.HasPrefix(after, prefix) {
		return // no key with the prefix sorts after that
	}

	states, last := map[store.Key][]byte{}, store.Key("")
	for _, s := range a.GetStates() {
		last = store.Key(s.GetKey())
		states[last] = s.GetState()
	}

	for _, p := range q.GetPartitions() {
		if len(ps.gaps) > 0 && !slices.Contains(a.GetUnreadable(), p) {
			ps.checkUnreadableNotServed(v, ring.Partition(p), "")
		}
	}

	for c := range ps.recordsHeldBefore(v.began) {
		if p := uint32(c.Partition); strings.HasPrefix(string(c.Key), prefix) &&
			string(c.Key) > after && (!a.GetMore() || c.Key <= last) &&
			slices.Contains(q.GetPartitions(), p) && !slices.Contains(a.GetUnreadable(), p) {
			ps.checkAnswerIncludes(v, c, states[c.Key])
		}
	}
}

// checkListingQuorum verifies that a key listing heard from a read quorum of the owners of every
// partition.
func (ps *processState) checkListingQuorum(v *servedCall, prefix string) {
	if !ps.isInStableLayout(v.layoutsAtStart) {
		return
	}

	layout := v.layoutsAtStart.Read().Layout
	for _, b := range ps.config.Buckets {
		if name := b.Name + "/"; !strings.HasPrefix(name, prefix) && !strings.HasPrefix(prefix, name) {
			continue
		}

		n := cmp.Or(b.N, layout.Replicas())
		need := max(cmp.Or(b.R, min(cmp.Or(ps.config.R, 2), n)), b.PR)
		for p := range ring.Partition(layout.Partitions()) {
			heard := 0
			for _, o := range layout.PreferenceList(p)[:n] {
				if k := ps.links[o]; o == ps.ID || k != nil && k.lastListed >= v.began {
					heard++
				}
			}
			if heard < need {
				ps.recordViolation(quorumsAreMet, "it listed keys of bucket %q after %d of %d answers",
					b.Name, heard, need)
				return
			}
		}
	}
}
