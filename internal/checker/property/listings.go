package property

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
	"cartwheel/internal/checker/nodestate"
)

// Kinds of anomalies that [Listings] finds.
const (
	UnlistedKey      = "unlisted-key"       // a key with a value is missing
	TruncatedListing = "truncated-listing"  // only keys after the last listed one are missing
	ListedDeleted    = "listed-deleted-key" // a deleted key is there
	ListedPhantom    = "listed-phantom-key" // a key was never written, or lacks the prefix
	ListedTwice      = "listed-twice"
	UnorderedListing = "unordered-listing"
	OverfullPage     = "overfull-page" // it has more keys than its limit
)

// Listings returns the checker of a store's claims about scans. A listing is no snapshot: it reads
// each key at some time between the call of its first page and the answer of its last. If listings
// claim a quorum model or linearizability, no such read may be stale. Otherwise only the last
// listing through each node must agree with the final reads.
func Listings(t harness.Terms) (harness.Checker, error) {
	p := t.Listings.Promise
	c := listingCheck{
		ordered: t.Listings.Ordered, fresh: isFresh(p),
		anyWinner: p.Base() == harness.LastWriteWins || t.Promise.Base() == harness.LastWriteWins,
	}
	weak := []harness.Promise{"", harness.EventuallyOne, harness.SiblingsKept, harness.LastWriteWins}
	if !c.fresh && !slices.Contains(weak, p) {
		return nil, fmt.Errorf("cannot check listings against %s: claim eventual or quorum", p)
	}
	return newChecker("listings", Register, c.check), nil
}

// isFresh reports whether a model forbids stale reads.
func isFresh(p harness.Promise) bool { return p.HasQuorum() || p == harness.Linearizable }

type listingCheck struct {
	ordered, fresh, anyWinner bool

	found  *finding.Collector
	faults []timeline.Window
	losses diskLosses
}

func (c listingCheck) check(ctx context.Context, keys []*key, h []harness.Op) harness.Finding {
	c.found = finding.Collect(finding.Terms{}, UnlistedKey, TruncatedListing, ListedDeleted,
		ListedPhantom, ListedTwice, UnorderedListing, OverfullPage)
	c.faults, c.losses = timeline.Windows(h), diskLossesOf(h)
	all, final := listingsOf(h)
	converging := slices.ContainsFunc(h, stillConverging)
	paged, stale, unsettled := 0, 0, 0
	for _, l := range all {
		if ctx.Err() != nil {
			break
		}
		if len(l.lines) > 2 {
			paged++
		}
		own := withPrefix(keys, l.first.Page.Prefix)
		c.checkForm(l, own)
		wrong := c.mismatches(l, own, func(k *key) *operation { return c.missedBy(l, k) })
		if len(wrong) > 0 && !c.fresh {
			stale, wrong = stale+1, nil
		}
		if len(wrong) == 0 && final[listed{l.first.Page.Prefix, l.first.Node}] == l {
			wrong = c.mismatches(l, own, l.contradictedByFinalReads)
			if len(wrong) > 0 && converging {
				unsettled, wrong = unsettled+1, nil
			}
		}
		c.report(l, wrong)
	}
	doubts := listingDoubts(final, unsettled)
	if len(final) == 0 && len(all) > 0 && c.fresh && len(nodestate.Of(h).Refusing()) > 0 {
		doubts = nil // the listings of the load have tested this claim
	}
	f := c.found.Finding(fmt.Sprintf("%s, %d of them with several pages",
		story.Count(len(all), "listing", "listings"), paged), doubts,
		map[string]float64{"listings": float64(len(all)), "stale_listings": float64(stale)})
	if stale > 0 {
		f.Summary += fmt.Sprintf("; %d stale, which `listings: {promises: quorum}` forbids", stale)
	}
	if f.Verdict == harness.Valid { // a violation is not one of the model of gets
		f.Properties = []string{"convergent listings"}
		if c.fresh {
			f.Properties = []string{"no stale listings"}
		}
	}
	return f
}

func listingDoubts(final map[listed]*listing, unsettled int) (doubts []string) {
	incomplete := 0
	for _, l := range final {
		if l == nil || !l.complete() {
			incomplete++
		}
	}
	if len(final) == 0 {
		doubts = append(doubts, "no scan or no final read succeeded")
	}
	if incomplete > 0 {
		doubts = append(doubts, fmt.Sprintf("%d of %d final listings failed or did not end",
			incomplete, len(final)))
	}
	if unsettled > 0 {
		doubts = append(doubts, fmt.Sprintf("%d of %d final listings differ from the final reads, "+
			"but the store had not finished", unsettled, len(final)))
	}
	return doubts
}

// withPrefix returns those of the sorted keys that begin with a prefix.
func withPrefix(keys []*key, prefix string) []*key {
	keys = keys[sort.Search(len(keys), func(i int) bool { return keys[i].name >= prefix }):]
	return keys[:sort.Search(len(keys), func(i int) bool {
		return !strings.HasPrefix(keys[i].name, prefix)
	})]
}

// checkForm reports the first defect of a listing that no stale replica explains.
func (c listingCheck) checkForm(l *listing, own []*key) {
	for i, name := range l.keys {
		var puts []*operation
		if at := slices.IndexFunc(own, func(k *key) bool { return k.name == name }); at >= 0 {
			puts = own[at].puts(l.last.Time)
		}
		var kind, why string
		switch {
		case !strings.HasPrefix(name, l.first.Page.Prefix):
			kind, why = ListedPhantom, ", which lacks the prefix"
		case len(puts) == 0:
			kind, why = ListedPhantom, ", which no client had written"
		// Without an order, a key that is written again may move to a later page.
		case slices.Contains(l.keys[:i], name) && (c.ordered || len(puts) == 1):
			kind, why = ListedTwice, " twice"
		case c.ordered && i > 0 && name < l.keys[i-1]:
			kind, why = UnorderedListing, " after "+story.Value(l.keys[i-1])
		case l.overfull != nil && name == l.overfull.Listing.Keys[len(l.overfull.Listing.Keys)-1]:
			kind, why = OverfullPage, " beyond the limit of its page"
		default:
			continue
		}
		c.found.Add(kind, len(l.lines), func() harness.Anomaly {
			return l.explain(name, "showed key "+story.Value(name)+why, puts...)
		})
		return
	}
}

// missedBy returns an acknowledged write of a key that a listing does not reflect, or nil.
func (c listingCheck) missedBy(l *listing, k *key) *operation {
	if len(k.acked) == 0 || c.losses.between(k.acked[0].inv.Time, l.last.Time) {
		return nil
	}
	shown := k.source("", l.last.Time)
	if slices.Contains(l.keys, k.name) {
		shown = nil
		for _, w := range k.puts(l.last.Time) {
			shown = later(shown, w)
		}
	}
	return k.acknowledged(c.anyWinner).successor(shown, l.first.Time)
}

// contradictedByFinalReads returns a final read of a key, if all nodes contradict the listing on
// whether it has a value. An indeterminate write may reach the listing alone, or come in between.
func (l *listing) contradictedByFinalReads(k *key) *operation {
	s := FinalState{}.last(k)
	if !s.whole || s.differ || slices.Contains(l.keys, k.name) == (len(s.reads[0].shown) > 0) ||
		slices.ContainsFunc(k.ops, func(w *operation) bool { return w.outcome == harness.Info }) {
		return nil
	}
	return s.reads[0]
}

// mismatches returns the operations that contradict a listing, in the order of their keys. It skips
// the keys that an incomplete listing may not have reached.
func (c listingCheck) mismatches(l *listing, own []*key, contradiction func(*key) *operation,
) (wrong []*operation) {
	for _, k := range own {
		passed := l.complete() || c.ordered && !l.endsBefore(k.name)
		if !passed && !slices.Contains(l.keys, k.name) {
			continue
		}
		if o := contradiction(k); o != nil {
			wrong = append(wrong, o)
		}
	}
	return wrong
}

func (l *listing) endsBefore(key string) bool {
	return len(l.keys) == 0 || slices.Max(l.keys) < key
}

// report counts a listing by the first operation that contradicts it, if there is one.
func (c listingCheck) report(l *listing, wrong []*operation) {
	if len(wrong) == 0 {
		return
	}
	o, name := wrong[0], wrong[0].inv.Key
	kind, what := UnlistedKey, "lacked key "+name
	if slices.Contains(l.keys, name) {
		kind, what = ListedDeleted, "showed the deleted key "+name
	} else if c.ordered && len(wrong) > 1 && l.endsBefore(name) {
		kind = TruncatedListing
		what = fmt.Sprintf("ended before key %s and %d more", name, len(wrong)-1)
	}
	c.found.Add(kind, len(l.lines), func() harness.Anomaly {
		a := l.explain(name, what, o)
		proof := fmt.Sprintf("%s was acknowledged at %s.", story.Subject(*o.inv), story.Time(o.end))
		if !o.isWrite() {
			proof = fmt.Sprintf("A get showed %s on every node at the end (op %d). If listings need "+
				"longer to converge, raise --settle.", story.Siblings(o.done.Siblings), o.inv.Index)
		}
		a.Story = slices.Insert(a.Story, 1, proof)
		addFaultsBetween(&a, c.faults, o.inv.Time, l.last.Time)
		return a
	})
}

func (l *listing) explain(key, what string, evidence ...*operation) harness.Anomaly {
	var keys []string
	for _, name := range l.keys[:min(len(l.keys), 4*shownMax)] {
		keys = append(keys, story.Value(name))
	}
	if len(keys) < len(l.keys) {
		keys = append(keys, "…")
	}
	return harness.Anomaly{Key: key, Ops: append(lines(evidence...), l.lines...), Story: []string{
		fmt.Sprintf("%s %s.", l, what), "The listing had [" + strings.Join(keys, ", ") + "].",
	}}
}
