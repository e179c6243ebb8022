package property

import (
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/checker/calls"
	"cartwheel/internal/checker/nodestate"
)

// A listing is the consecutive pages that a client got for a prefix, from the first one on.
type listing struct {
	first, last *harness.Op // the call of its first page, and the answer of its last
	keys        []string
	lines       []int
	overfull    *harness.Op // an answer with more keys than its limit
}

func (l *listing) isComplete() bool { return l.last.Listing.Next == "" }

// isTooLong reports whether a [Pager] gave up on a listing that still advanced.
func (l *listing) isTooLong() bool { return !l.isComplete() && len(l.lines)/2 >= pagesMax }

func (l *listing) period() timeSpan { return timeSpan{l.first.Time, l.last.Time} }

func (l *listing) shows(key string) bool { return slices.Contains(l.keys, key) }

func (l *listing) hasDuplicates() bool { return len(setOf(l.keys)) < len(l.keys) }

func (l *listing) endsBefore(key string) bool {
	return len(l.keys) == 0 || slices.Max(l.keys) < key
}

func (l *listing) String() string {
	return fmt.Sprintf("The listing of prefix %s through %s (op %d, %s to %s, %s with limit %d)",
		l.first.Page.Prefix, l.first.Node, l.first.Index, story.Time(l.first.Time),
		story.Time(l.last.Time), story.Count(len(l.lines)/2, "page", "pages"), l.first.Page.Limit)
}

// A prefixOnNode is a prefix that is listed through a node.
type prefixOnNode struct {
	prefix string
	node   harness.NodeID
}

// listingsOf joins the pages of a history into listings. final has an entry for each prefix and
// each node that answered a final read: the last listing of that prefix through that node after the
// load, or nil.
func listingsOf(h []harness.Op) (all []*listing, final map[prefixOnNode]*listing) {
	open, prefixes := make(map[int]*listing), make(map[string]bool)
	nodes := make(map[harness.NodeID]bool)
	final = make(map[prefixOnNode]*listing)
	for _, c := range calls.FromHistory(h) {
		inv, done := c.Inv, c.Done
		if done.Kind != harness.OK {
			continue
		}
		if inv.F == harness.ReplicaRead {
			nodes[inv.Node] = true
		}
		if inv.Page == nil || done.Listing == nil {
			continue
		}

		l := open[inv.Process]
		if inv.Page.After == "" {
			l = &listing{first: inv}
			all, open[inv.Process], prefixes[inv.Page.Prefix] = append(all, l), l, true
		} else if l == nil || l.last.Listing.Next != inv.Page.After || l.first.Node != inv.Node ||
			l.first.Page.Prefix != inv.Page.Prefix {
			continue
		}

		l.last, l.keys = done, append(l.keys, done.Listing.Keys...)
		l.lines = append(l.lines, inv.Index, done.Index)
		if len(done.Listing.Keys) > inv.Page.Limit {
			l.overfull = done
		}
		if inv.Process == harness.FinalProcess {
			final[prefixOnNode{inv.Page.Prefix, inv.Node}] = l
		}
	}

	for prefix := range prefixes {
		for n := range nodes {
			if final[prefixOnNode{prefix, n}] == nil {
				final[prefixOnNode{prefix, n}] = nil
			}
		}
	}

	excuseListings(final, h)
	return all, final
}

// excuseListings removes from final the listings that are missing or incomplete because scans
// through their node have failed. It does so only if that node is damaged, or if any damaged node
// is down, because a scan may need every node.
func excuseListings(final map[prefixOnNode]*listing, h []harness.Op) {
	nodes := nodestate.FromHistory(h)
	anyDown := len(nodes.RefusingNodes()) > 0
	excused := make(map[harness.NodeID]bool)
	for _, op := range h {
		if op.Process == harness.FinalProcess && op.Page != nil && op.Error != "" {
			excused[op.Node] = anyDown || nodes.MayBeDown(op.Node)
		}
	}
	for at, l := range final {
		if excused[at.node] && (l == nil || !l.isComplete()) {
			delete(final, at)
		}
	}
}

// possiblePutsBy returns the puts that may have taken effect by a time.
func (k *keyHistory) possiblePutsBy(by time.Duration) []*operation {
	return slices.DeleteFunc(slices.Clone(k.ops), func(w *operation) bool {
		return w.inv.F != harness.Put || w.outcome == harness.Fail || w.inv.Time > by
	})
}
