package hint

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/internal/ctxtime"
	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/internal/option"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
	"cartwheel/store/storage"
	"cartwheel/store/version"
)

// Hints are the hints of this node on disk.
type Hints interface {
	// NextHints returns up to limit hints for a target after a cursor, in a fixed order, and the
	// next cursor, nil at the end. An error may concern only some hints; the returned ones are
	// valid.
	NextHints(ctx context.Context, target store.NodeID, after []byte, limit int) ([]storage.Hint, []byte, error)
	// DropHint deletes a hint if it has not changed.
	DropHint(ctx context.Context, h storage.Hint) (dropped bool, err error)
	// HintTargets returns the owners that have hints here.
	HintTargets(ctx context.Context) ([]admin.HintStat, error)
	// Merge merges a set into this node's own record (hintFor is empty here).
	Merge(
		ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, s version.Set,
	) (changed bool, err error)
}

// Peers sends requests to other nodes.
type Peers interface {
	// Merge returns when the node has merged the set into its own record (hintFor is empty here)
	// and has the result on disk.
	Merge(
		ctx context.Context, at transition.Stamp, to store.NodeID, key store.Key, hintFor store.NodeID, s version.Set,
	) error
}

// A Detector knows which nodes are up.
type Detector interface {
	Up(n store.NodeID) bool
}

// A Placement knows the layouts of the cluster.
type Placement interface {
	// Write begins a write and returns the layouts to use. Call end when the write is done. Until
	// then this node does not ack a newer layout. So data that goes to a former owner arrives
	// before anybody copies from it.
	Write() (h transition.History, end func())
}

// Options of a handoff.
type Options struct {
	Self     store.NodeID   // this node; required
	Targets  []store.NodeID // the members at the start, see Watch; Self is ignored
	Hints    Hints          // required
	Peers    Peers          // required
	Detector Detector       // required
	Rand     store.Rand     // randomizes the times of rounds; required
	// Placement knows the owners. If a target no longer owns the partition of a hint, all current
	// owners get the hint; required.
	Placement   Placement
	Now         func() time.Duration // a monotonic clock, for the rate; required
	Interval    time.Duration        // between rounds for a target; default 500ms
	Timeout     time.Duration        // limit for one delivery; default 1s
	Batch       int                  // hints read at a time; default 64
	Concurrency int                  // most deliveries to one target at the same time; default 4
	Rate        int                  // most bytes a second to one target; default 10 MiB
	// Admit waits until a delivery of sizeBytes bytes may go on without slowing down clients, or
	// returns the error of ctx; default: no wait.
	Admit  func(ctx context.Context, sizeBytes int) error
	Logger *slog.Logger // default discards
}

func (o Options) withDefaults() Options {
	o.Interval = cmp.Or(o.Interval, 500*time.Millisecond)
	o.Timeout = cmp.Or(o.Timeout, time.Second)
	o.Batch = cmp.Or(o.Batch, 64)
	o.Concurrency = cmp.Or(o.Concurrency, 4)
	o.Rate = cmp.Or(o.Rate, 10<<20)

	o.Admit = option.Admit(o.Admit)
	o.Logger = option.Logger(o.Logger)
	return o
}

func (o Options) validate() error {
	v := option.Validator{Mechanism: "hinted handoff"}
	v.RejectIf(o.Hints == nil, "no Hints")
	v.RejectIf(o.Peers == nil, "no Peers")
	v.RejectIf(o.Detector == nil, "no Detector")
	v.RejectIf(o.Rand == nil, "no Rand")
	v.RejectIf(o.Placement == nil, "no Placement")
	v.RejectIf(o.Now == nil, "no Now")
	v.RejectIf(o.Interval < 0 || o.Timeout < 0, "want no negative durations")
	v.RejectIf(o.Batch < 1 || o.Concurrency < 1 || o.Rate < 1, "want Batch, Concurrency and Rate of at least 1")
	return v.Err()
}

// A Handoff delivers the hints of one node.
type Handoff struct {
	opts   Options
	log    *slog.Logger
	ctx    context.Context // for all deliveries
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu           sync.Mutex // guards the fields below; never held during a wait
	targets      map[store.NodeID]*targetWorker
	inFlight     map[store.NodeID]int // current deliveries by target
	peakInFlight int                  // highest value in inFlight so far
	closed       bool

	delivered, failed, kept, rerouted, setBack, astray atomic.Uint64
}

// Start starts to deliver hints.
func Start(o Options) (*Handoff, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}
	h := &Handoff{
		opts: o, log: o.Logger.With("component", "hint"),
		targets: map[store.NodeID]*targetWorker{}, inFlight: map[store.NodeID]int{},
	}
	h.ctx, h.cancel = context.WithCancel(context.Background())
	h.Watch(o.Targets)
	h.wg.Go(func() { h.deliverOrphanedHints(h.ctx) })
	return h, nil
}

// A targetWorker is a target with its own goroutine.
type targetWorker struct {
	wake   chan struct{} // has room for one message, which is enough
	cancel context.CancelFunc
}

// Watch replaces the set of members. Self is ignored. Hints for other nodes go to the current
// owners of their keys.
func (h *Handoff) Watch(nodes []store.NodeID) {
	h.mu.Lock()
	defer h.mu.Unlock()

	if h.closed {
		return
	}

	for target, w := range h.targets {
		if !slices.Contains(nodes, target) {
			w.cancel()
			delete(h.targets, target)
		}
	}

	for _, target := range slices.Sorted(slices.Values(nodes)) {
		if target == h.opts.Self || h.targets[target] != nil {
			continue
		}
		ctx, cancel := context.WithCancel(h.ctx)
		w := &targetWorker{wake: make(chan struct{}, 1), cancel: cancel}
		h.targets[target] = w
		h.wg.Go(func() { h.deliveryLoop(ctx, target, w.wake) })
	}
}

func (h *Handoff) lookUpTarget(target store.NodeID) *targetWorker {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.targets[target]
}

// Kick starts a round for a target now, or after the current one. It does not block.
func (h *Handoff) Kick(target store.NodeID) {
	w := h.lookUpTarget(target)
	if w == nil {
		return
	}
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// A deliveryState is the state of delivery to one owner.
type deliveryState struct {
	target       store.NodeID
	limiter      *slowStartLimiter
	resumeCursor []byte // cursor of the hint that failed in the last round; nil: all were delivered
}

func (h *Handoff) newDelivery(target store.NodeID) *deliveryState {
	return &deliveryState{target: target, limiter: newSlowStartLimiter(h.opts.Rate, h.opts.Concurrency)}
}

// deliveryLoop runs the rounds of one target.
func (h *Handoff) deliveryLoop(ctx context.Context, target store.NodeID, wake <-chan struct{}) {
	delivery := h.newDelivery(target)
	for round := uint64(0); ; round++ {
		if h.opts.Detector.Up(target) {
			h.runRound(ctx, delivery)
		}
		wait := time.NewTimer(h.nextRoundDelay(target, round))
		select {
		case <-ctx.Done():
			wait.Stop()
			return
		case <-wake:
			wait.Stop()
		case <-wait.C:
		}
	}
}

// deliverOrphanedHints delivers hints whose target is no longer a member. Their writes were
// acknowledged, so the current owners must get them.
func (h *Handoff) deliverOrphanedHints(ctx context.Context) {
	deliveries := map[store.NodeID]*deliveryState{}
	for round := uint64(0); ; round++ {
		targets, err := h.opts.Hints.HintTargets(ctx)
		if err != nil && ctx.Err() == nil {
			h.log.Warn("could not list the targets of hints", "err", err)
		}

		for _, t := range targets {
			if h.lookUpTarget(t.Target) != nil {
				continue
			}
			if deliveries[t.Target] == nil {
				deliveries[t.Target] = h.newDelivery(t.Target)
			}
			h.runRound(ctx, deliveries[t.Target])
		}

		if !ctxtime.Sleep(ctx, h.nextRoundDelay("", round)) {
			return
		}
	}
}

// nextRoundDelay returns the time until the next round for a target, or for all former members if
// it is "".
func (h *Handoff) nextRoundDelay(target store.NodeID, round uint64) time.Duration {
	return h.opts.Rand.Jitter(h.opts.Interval, "hint: round for "+string(target), round)
}

// runRound delivers all hints of a target, page by page, until one fails. The next round starts
// after that hint and tries it last. So a hint that is too large to be sent in time does not block
// the others.
func (h *Handoff) runRound(ctx context.Context, delivery *deliveryState) {
	after := delivery.resumeCursor
	for delivery.resumeCursor = nil; ctx.Err() == nil; {
		page, next, err := h.opts.Hints.NextHints(ctx, delivery.target, after, h.opts.Batch)
		if err != nil && ctx.Err() == nil {
			h.log.Warn("could not read all hints", "target", delivery.target, "err", err)
		}
		if failed := h.deliverPage(ctx, page, delivery.limiter); failed != nil {
			h.setBack.Add(1)
			delivery.limiter.reset()
			delivery.resumeCursor = failed.Cursor()
			return
		}
		if next != nil || len(page) > 0 {
			delivery.limiter.speedUp()
		}
		if next == nil {
			return
		}
		after = next
	}
}

// deliverPage sends a page of hints. After a failure it sends no more and waits for deliveries
// under way. It returns the last hint that failed, or nil.
func (h *Handoff) deliverPage(ctx context.Context, page []storage.Hint, limiter *slowStartLimiter) *storage.Hint {
	// One result per delivery: its index if it ends the round, or -1.
	ended := make(chan int, limiter.window)
	inFlight, last := 0, -1
	var work sync.WaitGroup
	defer work.Wait()

	awaitOne := func() { inFlight, last = inFlight-1, max(last, <-ended) }
	for i, hint := range page {
		now := h.opts.Now()
		if !ctxtime.Sleep(ctx, limiter.reserve(now, hint.SizeBytes())) || h.opts.Admit(ctx, hint.SizeBytes()) != nil {
			break
		}

		// Collect early results only if time has passed. Otherwise the scheduler would decide
		// whether an immediate failure is seen here, and simulation would not be deterministic.
		for waited := h.opts.Now() > now; inFlight == limiter.window || waited && len(ended) > 0; {
			awaitOne()
		}
		if last >= 0 || ctx.Err() != nil {
			break
		}

		inFlight++
		work.Go(func() {
			if h.tryDeliver(ctx, hint) {
				ended <- -1
			} else {
				ended <- i
			}
		})
	}

	for inFlight > 0 {
		awaitOne()
	}
	if last < 0 {
		return nil
	}
	return &page[last]
}

// tryDeliver delivers a hint, and reports whether the round may go on.
func (h *Handoff) tryDeliver(ctx context.Context, hint storage.Hint) bool {
	defer h.trackInFlight(hint.Target)()
	err := h.deliverOne(ctx, hint)
	if err == nil || ctx.Err() != nil {
		return true
	}
	h.log.Debug("hint was not delivered", "target", hint.Target, "key", string(hint.Key), "err", err)
	return store.OfOneKey(err)
}

// trackInFlight counts a delivery as in flight until end is called. It does not enforce the
// concurrency limit, so that the statistics would reveal a violation.
func (h *Handoff) trackInFlight(target store.NodeID) (end func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.inFlight[target]++
	h.peakInFlight = max(h.peakInFlight, h.inFlight[target])
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.inFlight[target]--
	}
}

// deliverOne sends a hint and deletes it after the acknowledgement.
func (h *Handoff) deliverOne(ctx context.Context, hint storage.Hint) error {
	now, end := h.opts.Placement.Write()
	defer end()

	if !now.Joined() {
		return store.ErrNotMember
	}
	if !now.Newest().Layout.Owns(hint.Target, hint.Partition) { // the target has left or will leave
		acked, err := h.rerouteToOwners(ctx, now, hint)
		if err != nil {
			h.failed.Add(1)
			return err
		}
		return h.deleteHint(ctx, now, hint, acked...)
	}

	rctx, cancel := context.WithTimeout(ctx, h.opts.Timeout)
	defer cancel()

	if err := h.opts.Peers.Merge(rctx, now.Stamp(), hint.Target, hint.Key, "", hint.Set); err != nil {
		h.failed.Add(1)
		return fmt.Errorf("deliver hint of %q to %s: %w", hint.Key, hint.Target, err)
	}
	return h.deleteHint(ctx, now, hint, hint.Target)
}

// rerouteToOwners sends a hint to all owners of its partition, because the target will not own it
// any more. It returns them. During a change of the layout they include the old owners, because the
// change may be aborted.
func (h *Handoff) rerouteToOwners(
	ctx context.Context, now transition.History, hint storage.Hint,
) (acked []store.NodeID, err error) {
	for _, o := range now.Owners(hint.Partition) {
		if now.Fenced(o) {
			continue
		}
		if err := h.sendHint(ctx, now.Stamp(), o, hint); err != nil {
			return nil, fmt.Errorf("deliver hint of %q for the former owner %s to %s: %w",
				hint.Key, hint.Target, o, err)
		}
		acked = append(acked, o)
	}
	h.rerouted.Add(1)
	return acked, nil
}

func (h *Handoff) sendHint(ctx context.Context, at transition.Stamp, to store.NodeID, hint storage.Hint) error {
	ctx, cancel := context.WithTimeout(ctx, h.opts.Timeout)
	defer cancel()
	if to == h.opts.Self {
		_, err := h.opts.Hints.Merge(ctx, hint.Partition, hint.Key, "", hint.Set)
		return err
	}
	return h.opts.Peers.Merge(ctx, at, to, hint.Key, "", hint.Set)
}

// deleteHint deletes a hint that the nodes in acked have acknowledged. As an independent check, it
// counts the hint in Stats.Astray if a required recipient is not among them.
func (h *Handoff) deleteHint(
	ctx context.Context, now transition.History, hint storage.Hint, acked ...store.NodeID,
) error {
	h.delivered.Add(1)
	if slices.ContainsFunc(requiredRecipients(now, hint), func(n store.NodeID) bool {
		return !slices.Contains(acked, n)
	}) {
		h.astray.Add(1)
	}

	dropped, err := h.opts.Hints.DropHint(ctx, hint)
	if err != nil {
		return err
	}
	if !dropped {
		h.kept.Add(1) // the next round sends the change
	}
	return nil
}

// requiredRecipients returns the nodes that must have a hint before it is deleted: its target or,
// if the target does not own the partition in the newest layout, all owners there that were not
// removed. A former owner alone is not enough, because it may already have handed over its data.
func requiredRecipients(now transition.History, hint storage.Hint) []store.NodeID {
	l := now.Newest().Layout
	if l.Owns(hint.Target, hint.Partition) {
		return []store.NodeID{hint.Target}
	}
	return slices.DeleteFunc(slices.Clone(l.Owners(hint.Partition)), now.Fenced)
}

// Stats are counts since Start.
type Stats struct {
	Delivered    uint64 // acknowledged
	Failed       uint64 // not acknowledged
	Kept         uint64 // delivered but not deleted, because they had changed meanwhile
	Rerouted     uint64 // delivered to the current owners, because the target no longer owns the key
	FailedRounds uint64 // rounds that ended early because of a failure
	// hints deleted before all required recipients acknowledged them; above 0 means a bug
	DeletedEarly uint64

	PeakConcurrency  uint64 // highest number of simultaneous deliveries to one target
	ConcurrencyLimit uint64 // limit for AtOnce
}

// Stats returns the counts.
func (h *Handoff) Stats() Stats {
	h.mu.Lock()
	most := h.peakInFlight
	h.mu.Unlock()
	return Stats{
		PeakConcurrency:  uint64(most),
		ConcurrencyLimit: uint64(h.opts.Concurrency),
		Delivered:        h.delivered.Load(),
		Failed:           h.failed.Load(),
		Kept:             h.kept.Load(),
		Rerouted:         h.rerouted.Load(),
		FailedRounds:     h.setBack.Load(),
		DeletedEarly:     h.astray.Load(),
	}
}

// Close stops the deliveries and waits for those under way. It may be called more than once.
func (h *Handoff) Close() error {
	h.mu.Lock()
	h.closed = true
	h.mu.Unlock()
	h.cancel()
	h.wg.Wait()
	return nil
}
