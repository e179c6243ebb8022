package skew

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/internal/ctxtime"
	"cartwheel/store"
	"cartwheel/store/clock"
)

// Tolerance is how far two clocks may differ and still agree. An answer that takes longer is not
// used, so a slow link never makes a clock look wrong.
const Tolerance = time.Second

const (
	retryInterval = 250 * time.Millisecond // a peer that has not answered yet is asked this often
	// polling intervals for a peer whose clock agrees with ours, and for one whose clock does not
	pollInterval, skewedPollInterval = 5 * time.Second, time.Second
	peerTimeMaxAge                   = 10 * time.Second // an older answer is no vote
)

// Options of a [Watcher]. All are required.
type Options struct {
	Self   store.NodeID
	Clock  clock.Clock          // the node's own wall clock
	Now    func() time.Duration // monotonic
	Rand   store.Rand           // randomizes the polling times
	Logger *slog.Logger
}

// A PeerTimeFunc returns the wall time of a peer, or the zero time if its release does not report
// it.
type PeerTimeFunc func(context.Context, store.NodeID) (time.Time, error)

// A Watcher knows the clocks of a node's peers.
type Watcher struct {
	opts   Options
	log    *slog.Logger
	votes  atomic.Pointer[publishedVotes]
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu    sync.Mutex   // guards peers; never held during a wait
	peers []*peerClock // in the order of SetMembers
}

// publishedVotes are the recent answers, and the last answer of each peer, however old.
type publishedVotes struct {
	clockVotes
	last clockVotes
}

type peerClock struct {
	id         store.NodeID
	answered   bool
	answeredAt time.Duration // when the last answer arrived
	rtt        time.Duration // how long it took
	// lower bound of the peer's wall time when the monotonic clock was zero; zero: unknown
	origin     time.Time
	lastOrigin time.Time // the same, but kept when the answer has become too old
	skewed     bool      // a warning about its clock has been logged
}

// New returns a Watcher that knows no members yet.
func New(o Options) *Watcher {
	w := &Watcher{opts: o, log: o.Logger.With("component", "skew"), cancel: func() {}}
	w.votes.Store(&publishedVotes{})
	return w
}

// Start polls the peers until Close. Call it once.
func (w *Watcher) Start(ask PeerTimeFunc) {
	ctx, cancel := context.WithCancel(context.Background())
	w.cancel = cancel
	w.wg.Go(func() {
		for n := uint64(0); ; n++ {
			if !ctxtime.Sleep(ctx, w.opts.Rand.Jitter(retryInterval, "skew: pause", n)) {
				return
			}
			w.pollPeers(ctx, ask)
		}
	})
}

// Close cancels the requests in flight and waits for them.
func (w *Watcher) Close() {
	w.cancel()
	w.wg.Wait()
}

// SetMembers replaces the members. It does not block.
func (w *Watcher) SetMembers(members []store.NodeID) {
	w.mu.Lock()
	defer w.mu.Unlock()

	known := map[store.NodeID]*peerClock{}
	for _, p := range w.peers {
		known[p.id] = p
	}

	w.peers = nil
	for _, id := range members {
		switch {
		case id == w.opts.Self:
		case known[id] != nil:
			w.peers = append(w.peers, known[id])
		default:
			w.peers = append(w.peers, &peerClock{id: id})
		}
	}
	w.publishVotes()
}

// publishVotes publishes the votes. The caller must hold the lock.
func (w *Watcher) publishVotes() {
	majority := (len(w.peers)+1)/2 + 1
	v := publishedVotes{clockVotes{majority: majority}, clockVotes{majority: majority}}
	for _, p := range w.peers {
		if !p.origin.IsZero() {
			v.peerOrigins = append(v.peerOrigins, p.origin)
		}
		if !p.lastOrigin.IsZero() {
			v.last.peerOrigins = append(v.last.peerOrigins, p.lastOrigin)
		}
	}

	slices.SortFunc(v.peerOrigins, time.Time.Compare)
	slices.SortFunc(v.last.peerOrigins, time.Time.Compare)
	w.votes.Store(&v)
}

// readOwnClock reads both clocks. origin is what the wall clock would have shown when now was zero.
func (w *Watcher) readOwnClock() (origin time.Time, now time.Duration) {
	// Round strips the monotonic reading. With it, package time would hide clock jumps.
	wall := w.opts.Clock.Now().Round(0)
	now = w.opts.Now()
	return wall.Add(-now), now
}

// offset estimates how far the peer's clock is ahead of a clock with the origin own.
func (p *peerClock) offset(own time.Time) time.Duration { return p.origin.Add(p.rtt / 2).Sub(own) }

// pollPeers asks the peers that are due, at the same time.
func (w *Watcher) pollPeers(ctx context.Context, ask PeerTimeFunc) {
	ctx, cancel := context.WithTimeout(ctx, Tolerance)
	defer cancel()
	var asked sync.WaitGroup
	for _, id := range w.duePeers() {
		asked.Go(func() { w.Poll(ctx, id, ask) })
	}
	asked.Wait()
}

// Poll asks one peer now, and waits for its answer.
func (w *Watcher) Poll(ctx context.Context, id store.NodeID, ask PeerTimeFunc) {
	began := w.opts.Now()
	if wall, err := ask(ctx, id); err == nil {
		w.recordPeerTime(id, wall, began)
	}
}

// duePeers forgets old answers, and returns the peers to ask now.
func (w *Watcher) duePeers() (due []store.NodeID) {
	own, now := w.readOwnClock()
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, p := range w.peers {
		if !p.origin.IsZero() && now-p.answeredAt > peerTimeMaxAge {
			p.origin = time.Time{}
			w.publishVotes()
		}
		every := pollInterval
		if !p.origin.IsZero() && p.offset(own).Abs() > Tolerance {
			every = skewedPollInterval
		}
		if !p.answered || now-p.answeredAt >= every {
			due = append(due, p.id)
		}
	}
	return due
}

// recordPeerTime records a peer's answer, and logs when the clocks start or stop disagreeing.
func (w *Watcher) recordPeerTime(id store.NodeID, wall time.Time, began time.Duration) {
	own, now := w.readOwnClock()
	if now-began > Tolerance {
		return
	}

	w.mu.Lock()
	at := slices.IndexFunc(w.peers, func(p *peerClock) bool { return p.id == id })
	if at < 0 { // it is no member any more
		w.mu.Unlock()
		return
	}

	p := w.peers[at]
	was, offset := p.skewed, time.Duration(0)
	p.answered, p.answeredAt, p.rtt, p.origin = true, now, now-began, time.Time{}
	if !wall.IsZero() {
		p.origin = wall.Add(-now)
		offset = p.offset(own)
	}

	skewed := offset.Abs() > Tolerance
	p.skewed, p.lastOrigin = skewed, p.origin
	w.publishVotes()
	w.mu.Unlock()

	switch ahead := offset.Round(time.Millisecond).String(); {
	case skewed && !was:
		w.log.Warn("found a clock offset: check the clocks of this node and the peer",
			"peer", p.id, "peer_ahead_by", ahead)
	case was && !skewed:
		w.log.Info("the clock offset to a peer ended", "peer", p.id, "peer_ahead_by", ahead)
	}
}

// Now returns the time by which values have expired: the node's own or, if a majority of the
// members disagree with it, theirs. While no majority decides, it returns that of the earliest
// known clock.
func (w *Watcher) Now() time.Time {
	earliest, _ := w.bounds()
	return earliest
}

// Latest returns the time from which a time to live counts. It is Now, except that it follows the
// latest known clock while no majority decides. So a wrong clock makes values expire late, not
// early.
func (w *Watcher) Latest() time.Time {
	_, latest := w.bounds()
	return latest
}

func (w *Watcher) bounds() (earliest, latest time.Time) {
	own, now := w.readOwnClock()
	v := w.votes.Load()
	earliest, latest = v.bounds(own, v.last)
	return earliest.Add(now), latest.Add(now)
}

// HasMajority reports whether the recent answers of a majority decide the time.
func (w *Watcher) HasMajority() bool {
	own, _ := w.readOwnClock()
	_, ok := w.votes.Load().agreed(own)
	return ok
}

// Passed returns the latest time that the clocks of a majority of the members have reached. If too
// few of them are known, it returns the start of 1970.
func (w *Watcher) Passed() time.Time {
	own, now := w.readOwnClock()
	if origin, ok := w.votes.Load().reachedByMajority(own); ok {
		return origin.Add(now)
	}
	return time.Unix(0, 0)
}

// Offset returns how far the node's clock is ahead of the median of all clocks that it knows. It
// returns false if there are peers, and none of their clocks is known.
func (w *Watcher) Offset() (time.Duration, bool) {
	own, _ := w.readOwnClock()
	v := w.votes.Load()
	return own.Sub(v.median(own)), len(v.peerOrigins) > 0 || v.majority == 1
}

// PeerOffset returns how far a peer's clock is ahead of the node's, or false if that is not known.
func (w *Watcher) PeerOffset(id store.NodeID) (time.Duration, bool) {
	own, _ := w.readOwnClock()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.peers {
		if p.id == id && !p.origin.IsZero() {
			return p.offset(own), true
		}
	}
	return 0, false
}
