package property

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/calls"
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

// A scanSummary is what the listings of every batch need to know about the whole history.
type scanSummary struct {
	prefixes      map[string]bool         // of all scans
	readNodes     map[harness.NodeID]bool // the nodes that answered a final read
	lastFailure   harness.Op              // of any scan
	anyNodeIsDown bool                    // a damaged node does not serve

	// excusedNodes may lack a complete final listing, because their scans have failed. That is
	// allowed only if the node is damaged, or any damaged node is down: a scan may need them all.
	excusedNodes map[harness.NodeID]bool
}

func summarizeScans(h *batch.History, states nodestate.States) *scanSummary {
	s := &scanSummary{
		prefixes:      make(map[string]bool),
		readNodes:     make(map[harness.NodeID]bool),
		anyNodeIsDown: len(states.UnavailableDamagedNodes()) > 0,
		excusedNodes:  make(map[harness.NodeID]bool),
	}
	for op := range h.Lines() {
		if op.F == harness.ReplicaRead && op.Kind == harness.OK {
			s.readNodes[op.Node] = true
		}
		if op.Page == nil {
			continue
		}

		s.prefixes[strings.Clone(op.Page.Prefix)] = true
		if op.Error != "" && op.Index >= s.lastFailure.Index {
			s.lastFailure = *op
		}
		if op.Error != "" && op.Process == harness.FinalProcess {
			s.excusedNodes[op.Node] = s.anyNodeIsDown || states.MayBeDownFromDamage(op.Node)
		}
	}
	return s
}

// shortestPrefix returns the shortest listed prefix of a key, or else the key. A listing has the
// same result as all the keys that it may show.
func (s *scanSummary) shortestPrefix(key string) string {
	for length := range len(key) {
		if s.prefixes[key[:length]] {
			return key[:length]
		}
	}
	return key
}

// listingsOf joins the pages of a batch into listings. final has an entry for each prefix and
// each node that answered a final read: the last listing of that prefix through that node after the
// load, or nil.
func (s *scanSummary) listingsOf(h []harness.Op) (all []*listing, final map[prefixOnNode]*listing) {
	type scanner struct {
		process int
		prefix  string
	}
	open, prefixes := make(map[scanner]*listing), make(map[string]bool)
	final = make(map[prefixOnNode]*listing)
	for _, c := range calls.FromHistory(h) {
		inv, done := c.Inv, c.Done
		if done.Kind != harness.OK || inv.Page == nil || done.Listing == nil {
			continue
		}

		by := scanner{inv.Process, inv.Page.Prefix}
		l := open[by]
		if inv.Page.After == "" {
			l = &listing{first: inv}
			all, open[by], prefixes[inv.Page.Prefix] = append(all, l), l, true
		} else if l == nil || l.last.Listing.Next != inv.Page.After || l.first.Node != inv.Node {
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
		for n := range s.readNodes {
			if final[prefixOnNode{prefix, n}] == nil {
				final[prefixOnNode{prefix, n}] = nil
			}
		}
	}

	for at, l := range final {
		if s.excusedNodes[at.node] && (l == nil || !l.isComplete()) {
			delete(final, at)
		}
	}
	return all, final
}

// possiblePutsBy yields the puts that may have taken effect by a time.
func (k *keyHistory) possiblePutsBy(by time.Duration) iter.Seq[*operation] {
	return func(yield func(*operation) bool) {
		for _, w := range k.ops {
			if w.inv.F == harness.Put && w.outcome != harness.Fail && w.inv.Time <= by && !yield(w) {
				return
			}
		}
	}
}

func (k *keyHistory) hasPossiblePutBy(by time.Duration) bool {
	for range k.possiblePutsBy(by) {
		return true
	}
	return false
}
