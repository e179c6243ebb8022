package monitor

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim"
	"cartwheel/harness/cluster/sim/disk"
	"cartwheel/store"
	"cartwheel/store/node"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
)

// A Monitor watches the nodes of one cluster.
type Monitor struct {
	config node.Config

	mu      sync.Mutex // guards the rest and all lives; never held while waiting
	now     time.Duration
	wall    time.Time              // the latest time that any node's clock has shown
	lives   map[store.NodeID]*life // the latest process of each node
	keys    map[store.Key]*fate
	changes map[uint64]*change // by the id of their version
	damage  bool               // some node's disk has been corrupted
	duties  []obligation
	ticked  time.Duration
	first   map[string]sighting // by kind
}

// A life is the monitor's state for one process of a node.
type life struct {
	*Monitor
	*diskState
	sim.Seams
	node     *node.Node // nil while the node is starting
	links    map[store.NodeID]*link
	requests map[string]*request // by id
	engines  []*engine
	round    round
	gossip   gossipState
	pause    pause
	gaps     map[storage.Unreadable]gap
	identity storage.Identity
	heir     bool // it is the first process that the monitor sees on this disk
	draining bool
	says     notice
	newest   transition.Version // the newest layout version when it last served a call
	closed   bool               // Close ran without a kill before it
	full     time.Duration      // when it last rejected a hint for lack of space
}

// An obligation is a check that runs at a deadline, unless the process has ended or has a disk
// fault by then.
type obligation struct {
	of    *life
	by    time.Duration
	check func()
}

type sighting struct {
	at time.Duration
	harness.Flaw
}

// New returns a monitor for nodes that are configured by configure.
func New(configure func(*node.Config)) *Monitor {
	m := &Monitor{
		lives: map[store.NodeID]*life{}, keys: map[store.Key]*fate{},
		changes: map[uint64]*change{}, first: map[string]sighting{},
	}
	configure(&m.config)
	return m
}

// Watch wraps an Open function so that its nodes are monitored; use it as the Watch field of
// [sim.Options]. The nodes must come from [sim.Store].
func (m *Monitor) Watch(open sim.Open) sim.Open {
	return func(s sim.Seams) (sim.Process, error) {
		l, last := m.begin(s)
		s.Disk, s.Peers, s.Logger = l.engine, l.dial, slog.New(logWatcher{s.Logger.Handler(), l})
		s.OnDrain = func(draining bool) { l.see(func() { l.says.draining = draining }) }
		s.OnMembers = func(all []store.Member) { l.see(func() { l.says.members = all }) }
		p, err := open(s)
		if err != nil {
			return nil, err
		}
		n := p.(*node.Node)
		st, _ := n.Status(context.Background()) // cannot fail on an open node
		l.see(func() {
			l.node = n
			l.opened(last, st)
		})
		return process{p, l}, nil
	}
}

func (m *Monitor) begin(s sim.Seams) (l, last *life) {
	l = &life{
		Monitor: m, Seams: s,
		diskState: &diskState{copies: map[store.Key]copies{}, lost: map[store.Key]*held{}},
		links:     map[store.NodeID]*link{}, requests: map[string]*request{},
		gossip: gossipState{ended: s.Now()},
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if last = m.lives[s.ID]; last != nil {
		l.diskState = last.diskState
	}
	m.lives[s.ID], l.heir = l, last == nil
	return l, last
}

// Flaws returns the first invariant violation of each kind since the last call. Later ones are
// usually consequences of the first.
func (m *Monitor) Flaws() (all []harness.Flaw) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, kind := range slices.Sorted(maps.Keys(m.first)) {
		all = append(all, m.first[kind].Flaw)
	}
	clear(m.first)
	return all
}

// violates records a violation. Among simultaneous violations of one kind it keeps the one whose
// text sorts first, so that the result is deterministic.
func (l *life) violates(i invariant, format string, args ...any) {
	what := fmt.Sprintf("%s at %.3fs: %s", l.ID, l.now.Seconds(), fmt.Sprintf(format, args...))
	if was, seen := l.first[i.kind]; !seen || was.at == l.now && what < was.What {
		l.first[i.kind] = sighting{
			l.now, harness.Flaw{Kind: i.kind, Invariant: i.name, Count: 1, What: what},
		}
	}
}

// tickEvery is the interval of the periodic checks.
const tickEvery = 500 * time.Millisecond

// see runs an event handler under the lock. It ignores the events of a killed process.
func (l *life) see(event func()) {
	harm := l.Harm()
	if harm == disk.Off {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.now = l.Now()
	if wall := l.Clock.Now(); wall.After(l.wall) {
		l.wall = wall
	}
	if harm >= disk.Damaged {
		l.damaged, l.damage = true, true
	}
	if l.node != nil && (l.damaged || l.refills) {
		l.watchGaps()
	}
	if l.now-l.ticked >= tickEvery {
		l.tick()
	}
	event()
}

func (m *Monitor) tick() {
	m.ticked = m.now
	m.duties = slices.DeleteFunc(m.duties, func(d obligation) bool {
		if d.by <= m.now && d.of.well() {
			d.check()
		}
		return d.by <= m.now
	})
	for _, l := range m.lives {
		if l.well() {
			l.checkProbes()
			l.checkGossip()
			l.checkSyncs()
			l.checkHints()
		}
		maps.DeleteFunc(l.requests, func(_ string, r *request) bool {
			return m.now-r.began > requestsKept
		})
	}
}

func (l *life) within(d time.Duration, check func()) {
	l.duties = append(l.duties, obligation{l, l.now + d, check})
}

func (l *life) over() bool {
	select {
	case <-l.Over:
		return true
	default:
		return false
	}
}

// well reports whether the process is running on a healthy disk, and is not refilling it.
func (l *life) well() bool { return !l.over() && l.Harm() == disk.Well && !l.refills }

func (l *life) layouts() transition.History {
	if l.node == nil {
		return transition.History{}
	}
	return l.node.Layouts()
}

// steady reports whether the node is a member of the settled layout h, and has seen no layout
// change since.
func (l *life) steady(h transition.History) bool {
	return h.Joined() && h.Settled() && member(h, l.ID) && l.layouts().Stamp() == h.Stamp()
}

func member(h transition.History, n store.NodeID) bool {
	if !h.Joined() {
		return false
	}
	_, is := h.Newest().Layout.Member(n)
	return is
}
