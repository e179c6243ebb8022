package monitor

import (
	"slices"
	"time"

	"cartwheel/harness/cluster/sim/disk"
	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
)

// A gap is a record or a partition that a node has reported as unreadable.
type gap struct {
	since time.Duration
	from  time.Duration // only comparisons with other owners after this time count
	under transition.History
}

// watchGaps records new gaps, and checks those that the node considers repaired.
func (l *life) watchGaps() {
	open := map[storage.Unreadable]gap{}
	for _, u := range l.node.Unreadable() {
		g, known := l.gaps[u]
		if !known { // the latest anti-entropy round may have revealed it
			g = gap{since: l.now, from: l.round.began, under: l.layouts()}
		}
		open[u] = g
	}
	for u, g := range l.gaps {
		if _, is := open[u]; !is && !l.over() {
			l.checkClosed(u, g)
		}
	}
	l.gaps = open
}

// checkClosed verifies that the node consulted all other owners before it closed a gap, since a
// write may be on only one of them.
func (l *life) checkClosed(u storage.Unreadable, g gap) {
	if !l.steady(g.under) || !g.under.Owns(l.ID, u.Partition) {
		return
	}
	// Skip a record that an earlier process may have repaired, or that turned out to be intact.
	if c := l.copies[u.Key][""]; u.Key != "" && (g.from == 0 || c == nil || c.write == 0 ||
		c.since < g.since) {
		return
	}
	l.checkAsked(u, g)
}

func (l *life) checkAsked(u storage.Unreadable, g gap) {
	for _, o := range g.under.Owners(u.Partition) {
		if o != l.ID && l.link(o).compared[u.Partition] <= g.from {
			l.violates(damageIsRepaired, "it takes damage in partition %d for repaired, and has not asked %s",
				u.Partition, o)
		}
	}
}

// checkRemembered verifies that a node still treats an unrepaired partition as unreadable after a
// restart.
func (l *life) checkRemembered(last *life) {
	now := l.node.Unreadable()
	for u, g := range last.gaps {
		if u.Key == "" && l.Harm() != disk.Rewound && !slices.Contains(now, u) &&
			l.steady(g.under) && g.under.Owns(l.ID, u.Partition) {
			last.checkAsked(u, g)
		}
	}
}

// checkReadable verifies that a node does not answer from data that was unreadable throughout the
// call.
func (l *life) checkReadable(v *servedCall, p ring.Partition, key store.Key) {
	if slices.ContainsFunc([]store.Key{"", key}, func(key store.Key) bool {
		g, is := l.gaps[storage.Unreadable{Partition: p, Key: key}]
		return is && g.since < v.began
	}) {
		l.violates(answersMatchDisk, "its answer to %s hides damage in partition %d", v.method, p)
	}
}
