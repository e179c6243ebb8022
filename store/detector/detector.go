package detector

import (
	"cmp"
	"context"
	"errors"
	"hash/fnv"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/store"
	"cartwheel/store/internal/option"
)

// Options of a detector.
type Options struct {
	Self store.NodeID // this node; always up
	// the peers at the start, see Watch; Self is ignored
	Peers []store.NodeID
	// sends a request to a peer and waits for the answer; required. It must not call Succeeded or
	// Failed
	Ping func(context.Context, store.NodeID) error
	// a monotonic clock that goes on while the process is stopped; required
	Now  func() time.Duration
	Rand store.Rand // randomizes the times of probes; required
	// consecutive failures after which a peer is down; default 2
	Failures int
	// between probes of a peer that is down; default 500ms
	ProbeInterval time.Duration
	ProbeTimeout  time.Duration // limit for one probe; default 400ms
	// a peer that is up is probed after this time without a request; default 2s
	IdleInterval time.Duration
	// called when a peer comes up again; must not block; default none
	OnUp   func(store.NodeID)
	Logger *slog.Logger // default discards
}

func (o Options) withDefaults() Options {
	o.Failures = cmp.Or(o.Failures, 2)
	o.ProbeInterval = cmp.Or(o.ProbeInterval, 500*time.Millisecond)
	o.ProbeTimeout = cmp.Or(o.ProbeTimeout, 400*time.Millisecond)
	o.IdleInterval = cmp.Or(o.IdleInterval, 2*time.Second)

	if o.OnUp == nil {
		o.OnUp = func(store.NodeID) {}
	}
	o.Logger = option.Logger(o.Logger)
	return o
}

func (o Options) validate() error {
	v := option.Validator{Mechanism: "detector"}
	v.RejectIf(o.Ping == nil, "no Ping")
	v.RejectIf(o.Now == nil, "no Now")
	v.RejectIf(o.Rand == nil, "no Rand")
	v.RejectIf(o.Failures < 1, "want Failures of at least 1")
	v.RejectIf(o.ProbeInterval < 0 || o.ProbeTimeout < 0 || o.IdleInterval < 0, "want no negative durations")
	return v.Err()
}

// A Detector watches the peers of one node.
type Detector struct {
	opts Options
	log  *slog.Logger

	mu sync.Mutex // guards t; never held over a wait or a callback
	t  *peerTracker

	cancel context.CancelFunc
	wg     sync.WaitGroup

	probes, downs, ups, stalls atomic.Uint64
}

// Start returns a detector that believes all peers to be up. It sends probes until Close.
func Start(o Options) (*Detector, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}
	d := &Detector{opts: o, log: o.Logger.With("component", "detector")}
	d.t = newPeerTracker(o, o.Now(), d.jitter)
	ctx, cancel := context.WithCancel(context.Background())
	d.cancel = cancel
	d.wg.Go(func() { d.probeLoop(ctx) })
	return d, nil
}

// jitter returns up to a quarter of the probe interval, so that nodes do not probe at the same
// time.
func (d *Detector) jitter(n store.NodeID, attempt uint64) time.Duration {
	peer := fnv.New64a()
	peer.Write([]byte(n))
	return time.Duration(
		d.opts.Rand.Named("detector: probe of ", peer.Sum64(), attempt) % uint64(d.opts.ProbeInterval/4+1))
}

// Up reports whether this node believes n to be up. Self is always up. A node that is not a peer
// never is.
func (d *Detector) Up(n store.NodeID) bool {
	if n == d.opts.Self {
		return true
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.t.isUp(n)
}

// Readable reports whether n is believed to answer reads: it is up, or it is down only because its
// disk accepts no writes.
func (d *Detector) Readable(n store.NodeID) bool {
	if n == d.opts.Self {
		return true
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.t.isReadable(n)
}

// Watch replaces the set of peers. Self is ignored. New peers are believed to be up.
func (d *Detector) Watch(nodes []store.NodeID) {
	now := d.opts.Now()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.t.setPeers(d.opts.Self, nodes, now)
}

// Succeeded notes that a peer answered a request of this node, even with an error.
func (d *Detector) Succeeded(n store.NodeID) {
	now := d.opts.Now()
	d.mu.Lock()
	cameUp := d.t.recordSuccess(n, now)
	d.mu.Unlock()
	if cameUp {
		d.ups.Add(1)
		d.log.Info("peer came up", "peer", n)
		d.opts.OnUp(n)
	}
}

// Failed notes that a peer did not answer a request of this node.
func (d *Detector) Failed(n store.NodeID) { d.recordFailure(n, false) }

// ReadOnly notes that a peer has answered that it accepts no writes. The peer is down at once,
// but stays [Detector.Readable].
func (d *Detector) ReadOnly(n store.NodeID) { d.recordFailure(n, true) }

func (d *Detector) recordFailure(n store.NodeID, readOnly bool) {
	now := d.opts.Now()
	d.mu.Lock()
	d.t.setReadOnly(n, readOnly)
	wentDown := d.t.recordFailure(n, now)
	d.mu.Unlock()
	if wentDown {
		d.downs.Add(1)
		d.log.Info("peer went down", "peer", n)
	}
}

// probeLoop ticks twice in a probe interval, so that a longer gap proves a stall.
func (d *Detector) probeLoop(ctx context.Context) {
	tick := time.NewTicker(max(d.opts.ProbeInterval/2, 1))
	defer tick.Stop()

	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		now := d.opts.Now()
		d.mu.Lock()
		probes, stalled := d.t.tick(now)
		d.mu.Unlock()
		if stalled > 0 {
			d.stalls.Add(1)
			d.log.Warn("this node was stopped; failures of that time are not counted", "stopped", stalled)
		}
		for _, n := range probes {
			d.wg.Go(func() { d.ping(ctx, n) })
		}
	}
}

func (d *Detector) ping(ctx context.Context, n store.NodeID) {
	d.probes.Add(1)
	pctx, cancel := context.WithTimeout(ctx, d.opts.ProbeTimeout)
	defer cancel()
	err := d.opts.Ping(pctx, n)
	switch {
	case err == nil:
		d.Succeeded(n)
	case errors.Is(err, store.ErrReadOnly):
		d.ReadOnly(n)
	case ctx.Err() == nil: // the failure was not caused by Close
		d.Failed(n)
	}
	d.mu.Lock()
	d.t.endProbe(n)
	d.mu.Unlock()
}

// Stats are counts since Start.
type Stats struct {
	Probes uint64 // sent
	Downs  uint64 // times a peer went down
	Ups    uint64 // times a peer came up again
	Stalls uint64 // times that this node noticed that it had been stopped
}

// Stats returns the counts.
func (d *Detector) Stats() Stats {
	return Stats{Probes: d.probes.Load(), Downs: d.downs.Load(), Ups: d.ups.Load(), Stalls: d.stalls.Load()}
}

// Close stops the probes and waits for those under way. Up still returns the last beliefs. Close
// may be called more than once.
func (d *Detector) Close() error {
	d.cancel()
	d.wg.Wait()
	return nil
}
