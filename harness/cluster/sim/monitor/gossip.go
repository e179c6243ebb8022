package monitor

import (
	"errors"
	"time"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/storepb"
)

const (
	gossipEvery = time.Second // plus up to a quarter
	toldAtOnce  = 3           // nodes that get a new layout
)

// A talk is a life's gossip. It has one exchange at a time, apart from those that tell news.
type talk struct {
	opened time.Duration
	open   int
	ended  time.Duration                  // the last exchange
	held   time.Duration                  // the last one that was slow
	with   map[store.NodeID]time.Duration // when the last exchange with each began
	told   map[store.NodeID]time.Duration // the same, of those with its layouts
	asks   int                            // of members, less those that had a cause
	newest uint64                         // the id of that version, when it was last seen
	seen   time.Duration
}

// gossips notes the begin of an exchange, and returns what notes its end. A seed has no name.
func (l *life) gossips(to store.NodeID, q *storepb.GossipRequest) (ended func()) {
	t, began := &l.talk, time.Duration(0)
	l.see(func() {
		t.open++
		began, t.with[to] = l.now, l.now
		if len(q.GetHistory()) > 0 {
			t.told[to] = l.now
		} else if to != "" {
			t.asks++
		}
		if t.asks > 1+int((l.now-t.opened)/gossipEvery) {
			l.flaw(harness.Needless, "it gossips more often than every %v, without news", gossipEvery)
		}
	})
	return func() {
		l.see(func() {
			t.open--
			if t.ended = l.now; l.now-began >= prompt/4 {
				t.held = l.now
			}
		})
	}
}

// free reports whether no slow exchange has kept a node from gossiping since some time.
func (t *talk) free(since time.Duration) bool { return t.open == 0 && t.held < since }

// checkGossip wants a round from time to time.
func (l *life) checkGossip() {
	if t := &l.talk; l.node != nil && t.open == 0 && len(l.layouts().Members()) > 1 &&
		l.now-max(t.opened, t.ended) > 2*gossipEvery {
		l.flaw(harness.Neglected, "it has not gossiped for %v", 2*gossipEvery)
	}
}

// checkNews wants a new version of the layout passed on at once.
func (l *life) checkNews() {
	t, h := &l.talk, l.layouts()
	if since := t.seen; since > 0 && t.newest != h.Stamp().ID {
		l.within(2*prompt, func() {
			told := 0
			for _, at := range t.told {
				if at >= since {
					told++
				}
			}
			peers := min(len(h.Members()), len(l.layouts().Members())) - 1
			if t.free(since) && told < min(toldAtOnce, peers) {
				l.flaw(harness.Neglected, "it has told only %d nodes of version %d of the layout", told,
					h.Stamp().Number)
			}
		})
	}
	t.newest, t.seen = h.Stamp().ID, l.now
}

// outdated notes a sign that another node has other layouts. If it is sure, the node must ask.
func (l *life) outdated(by store.NodeID, sure bool) {
	t, since := &l.talk, l.now
	if t.asks--; !sure || !member(l.layouts(), by) {
		return
	}
	l.within(2*prompt, func() {
		if t.free(since) && t.ended < l.now-prompt/4 && t.with[by] < since &&
			member(l.layouts(), by) {
			l.flaw(harness.Neglected, "it has not asked %s, which has a newer layout", by)
		}
	})
}

// visited looks for such a sign in a request of a peer, as it begins.
func (l *life) visited(v *visit) {
	s, ofPeer := v.asks.(stamped)
	if !ofPeer || !v.knew.Joined() {
		return
	}
	stamp := s.GetStamp()
	if newer := stamp.GetVersion() > v.knew.Stamp().Number; newer ||
		v.knew.Outdated(l.ID, stamp.GetSwept()) {
		l.outdated(store.NodeID(stamp.GetFrom()), newer && v.method == "ReplicaGet")
	}
}

// turnedAway looks for one in the error of a call.
func (l *life) turnedAway(c *call, err error) {
	if errors.Is(err, store.ErrWrongRing) {
		l.outdated(c.to, true)
	}
}
