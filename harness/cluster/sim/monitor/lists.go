package monitor

import (
	"cmp"
	"slices"
	"strings"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/storepb"
)

// checkPage verifies that a page of keys contains every record of the node within the page's
// range.
func (l *life) checkPage(v *servedCall, q *storepb.ReplicaListRequest,
	a *storepb.ReplicaListReply,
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
		if len(l.gaps) > 0 && !slices.Contains(a.GetUnreadable(), p) {
			l.checkReadable(v, ring.Partition(p), "")
		}
	}
	for c := range l.records(v.began) {
		if p := uint32(c.Partition); strings.HasPrefix(string(c.Key), prefix) &&
			string(c.Key) > after && (!a.GetMore() || c.Key <= last) &&
			slices.Contains(q.GetPartitions(), p) && !slices.Contains(a.GetUnreadable(), p) {
			l.shows(v, c, states[c.Key])
		}
	}
}

// checkListing verifies that a key listing heard from a read quorum of the owners of every
// partition.
func (l *life) checkListing(v *servedCall, prefix string) {
	if !l.steady(v.knew) {
		return
	}
	layout := v.knew.Read().Layout
	for _, b := range l.config.Buckets {
		if name := b.Name + "/"; !strings.HasPrefix(name, prefix) && !strings.HasPrefix(prefix, name) {
			continue
		}
		n := cmp.Or(b.N, layout.Replicas())
		need := max(cmp.Or(b.R, min(cmp.Or(l.config.R, 2), n)), b.PR)
		for p := range ring.Partition(layout.Partitions()) {
			heard := 0
			for _, o := range layout.PreferenceList(p)[:n] {
				if k := l.links[o]; o == l.ID || k != nil && k.listed >= v.began {
					heard++
				}
			}
			if heard < need {
				l.violates(quorumsAreMet, "it listed keys of bucket %q after %d of %d answers",
					b.Name, heard, need)
				return
			}
		}
	}
}
