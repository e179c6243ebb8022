package invariant

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/reference/sim/disk"
	"cartwheel/store"
	"cartwheel/store/node"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// A Monitor watches the nodes of one cluster.
type Monitor struct {
	config node.Config

	mu              sync.Mutex // guards the rest and all lives; never held while waiting
	now             time.Duration
	latestWallTime  time.Time                      // the latest time that any node's clock has shown
	processes       map[store.NodeID]*processState // the latest process of each node
	keys            map[store.Key]*keyHistory
	changes         map[uint64]*seenLayoutVersion // by the id of their version
	anyDiskDamaged  bool                          // some node's disk has been corrupted
	scheduledChecks []scheduledCheck
	lastTick        time.Duration
	firstViolations map[string]violation // by kind
}

// A processState is the monitor's state for one process of a node.
type processState struct {
	*Monitor
	*diskState
	sim.NodeEnv
	node              *node.Node // nil while the node is starting
	links             map[store.NodeID]*peerCallHistory
	requests          map[string]*clientRequest // by id
	engines           []*monitoredEngine
	round             antiEntropyRound
	gossip            gossipState
	pause             rateLimitPause
	gaps              map[storage.Unreadable]unreadableGap
	unreadable        []storage.Unreadable // the keys of gaps, as the node last listed them
	identity          storage.Identity
	issuedActors      map[version.Actor]bool // the actors that this process has begun
	forgottenActors   map[version.Actor]bool // those of the last process, if a rollback has undone it
	raisedAlarm       bool                   // it has logged an error
	inheritsDisk      bool                   // it is the first process that the monitor sees on this disk
	draining          bool
	notified          callbackState
	layoutAtLastCall  transition.Version // the newest layout version when it last served a call
	closedCleanly     bool               // Close ran without a kill before it
	lastHintRejection time.Duration      // when it last rejected a hint for lack of space
}

// A scheduledCheck is a check that runs once the process has run for some time without a pause,
// unless it has ended or has a disk fault by then.
type scheduledCheck struct {
	proc         *processState
	since, delay time.Duration
	check        func()
}

type violation struct {
	at    time.Duration
	clock func() time.Duration // that of at
	harness.Flaw
}

// New returns a monitor for nodes that are configured by configure.
func New(configure func(*node.Config)) *Monitor {
	m := &Monitor{
		processes: map[store.NodeID]*processState{}, keys: map[store.Key]*keyHistory{},
		changes: map[uint64]*seenLayoutVersion{}, firstViolations: map[string]violation{},
	}
	configure(&m.config)
	return m
}

// Watch wraps an Open function so that its nodes are monitored; use it as the Watch field of
// [sim.Options]. The nodes must come from [sim.Store].
func (m *Monitor) Watch(open sim.Open) sim.Open {
	return func(s sim.NodeEnv) (sim.Process, error) {
		ps, last := m.beginProcess(s)
		s.Disk, s.Peers, s.Logger = ps.wrapEngine, ps.dial, slog.New(logWatcher{s.Logger.Handler(), ps})
		s.OnDrain = func(draining bool) { ps.runLockedIfAlive(func() { ps.notified.draining = draining }) }
		s.OnMembers = func(all []store.Member) { ps.runLockedIfAlive(func() { ps.notified.members = all }) }
		p, err := open(s)
		if err != nil {
			return nil, err
		}
		n := p.(*node.Node)
		st, _ := n.Status(context.Background()) // cannot fail on an open node
		ps.runLockedIfAlive(func() {
			ps.node = n
			ps.checkIdentityAfterRestart(last, st)
		})
		return monitoredProcess{p, ps}, nil
	}
}

func (m *Monitor) beginProcess(s sim.NodeEnv) (p, last *processState) {
	p = &processState{
		Monitor:   m,
		NodeEnv:   s,
		diskState: &diskState{copies: map[store.Key]keyCopies{}, lost: map[store.Key]*storedCopy{}},
		links:     map[store.NodeID]*peerCallHistory{},
		requests:  map[string]*clientRequest{},
		gossip:    gossipState{ended: s.Now()},

		issuedActors: map[version.Actor]bool{},
	}
	m.mu.Lock()
	defer m.mu.Unlock()

	if last = m.processes[s.ID]; last != nil {
		p.diskState = last.diskState
	}
	m.processes[s.ID], p.inheritsDisk = p, last == nil
	return p, last
}

// Flaws returns the first invariant violation of each kind since the last call. Later ones are
// usually consequences of the first.
func (m *Monitor) Flaws() (all []harness.Flaw) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, kind := range slices.Sorted(maps.Keys(m.firstViolations)) {
		v := m.firstViolations[kind]
		v.Age = v.clock() - v.at
		all = append(all, v.Flaw)
	}
	clear(m.firstViolations)
	return all
}

// recordViolation records a violation. Among simultaneous violations of one kind it keeps the one
// whose text sorts first, so that the result is deterministic.
func (ps *processState) recordViolation(i invariant, format string, args ...any) {
	what := fmt.Sprintf("%s: %s", ps.ID, fmt.Sprintf(format, args...))
	if was, seen := ps.firstViolations[i.kind]; !seen || was.at == ps.now && what < was.What {
		ps.firstViolations[i.kind] = violation{
			at: ps.now, clock: ps.Now,
			Kind: i.kind, Invariant: i.name, Key: string(keyAmong(args)), Count: 1, What: what,
		}
	}
}

// keyAmong returns the key that the arguments of a violation's text are about, or "".
func keyAmong(args []any) store.Key {
	for _, arg := range args {
		switch arg := arg.(type) {
		case store.Key:
			return arg
		case *clientRequest:
			return arg.key
		case *storedCopy:
			if arg != nil {
				return arg.Key
			}
		}
	}
	return ""
}

// tickEvery is the interval of the periodic checks.
const tickEvery = 500 * time.Millisecond

// runLockedIfAlive runs an event handler under the lock. It ignores the events of a killed process.
func (ps *processState) runLockedIfAlive(event func()) {
	harm := ps.DiskCondition()
	if harm == disk.PoweredOff {
		return
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()

	ps.now = ps.Now()
	if wall := ps.Clock.Now(); wall.After(ps.latestWallTime) {
		ps.latestWallTime = wall
	}
	if harm >= disk.Damaged {
		ps.damaged, ps.anyDiskDamaged = true, true
	}
	if ps.node != nil && ps.damaged {
		ps.trackUnreadable()
	}
	if ps.now-ps.lastTick >= tickEvery {
		ps.tick()
	}
	event()
}

func (m *Monitor) tick() {
	m.lastTick = m.now
	m.scheduledChecks = slices.DeleteFunc(m.scheduledChecks, func(d scheduledCheck) bool {
		due := d.proc.runTimeSince(d.since) >= d.delay
		if due && d.proc.isHealthy() {
			d.check()
		}
		return due
	})

	for _, s := range m.processes {
		if s.isHealthy() {
			s.checkPeersCalledRegularly()
			s.checkGossipInterval()
			s.checkSyncDeadline()
			s.checkHintSizeAndDelay()
		}
		maps.DeleteFunc(s.requests, func(_ string, r *clientRequest) bool {
			return m.now-r.began > requestRetention
		})
	}
}

func (ps *processState) checkAfter(d time.Duration, check func()) {
	ps.scheduledChecks = append(ps.scheduledChecks, scheduledCheck{ps, ps.now, d, check})
}

// runTimeSince returns how long the process has run since the given time, or since its last pause
// if that is later.
func (ps *processState) runTimeSince(t time.Duration) time.Duration {
	return ps.now - max(t, ps.LastPaused())
}

// wasPausedSince reports whether the process was paused at the given time or later.
func (ps *processState) wasPausedSince(t time.Duration) bool {
	paused := ps.LastPaused()
	return paused > 0 && paused >= t
}

func (ps *processState) hasEnded() bool {
	select {
	case <-ps.Stopping:
		return true
	default:
		return false
	}
}

// isHealthy reports whether the process is running on a healthy disk.
func (ps *processState) isHealthy() bool {
	return !ps.hasEnded() && ps.DiskCondition() == disk.Healthy
}

func (ps *processState) layouts() transition.History {
	if ps.node == nil {
		return transition.History{}
	}
	return ps.node.Layouts()
}

// isInStableLayout reports whether the node is a member of the settled layout h, and has seen no
// layout change since.
func (ps *processState) isInStableLayout(h transition.History) bool {
	return h.Joined() && h.Settled() && isMember(h, ps.ID) && ps.layouts().Stamp() == h.Stamp()
}

func isMember(h transition.History, n store.NodeID) bool {
	if !h.Joined() {
		return false
	}
	_, ok := h.Newest().Layout.Member(n)
	return ok
}
