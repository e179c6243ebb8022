package admission

import (
	"context"
	"fmt"
	"sync"
	"time"

	"cartwheel/store"
)

// A Kind is a kind of background work. Kinds are in order of priority, highest first.
type Kind uint8

// Kinds of background work.
const (
	// data that other nodes deliver: hints and repairs
	Arrival  Kind = iota
	Hint          // delivery of hints: their writes have too few replicas
	Transfer      // copies of partitions to new owners
	Repair        // anti-entropy
	Rebuild       // checks of hash trees, which read all records
	Reap          // the search for tombstones, which also reads all records
	Kinds         // number of kinds
)

// String returns the name of the kind in metrics.
func (k Kind) String() string {
	return [...]string{"arrival", "hint", "transfer", "repair", "rebuild", "reap"}[k]
}

// delayPerPriorityStep is the queueing delay added for each step down in priority. Low-priority
// work is therefore delayed, but never starved.
const delayPerPriorityStep = 250 * time.Millisecond

// peerDataWaitMax limits how long data from another node waits for slices. The sender has few
// requests in flight, so the delay slows it down. A delay beyond its deadline would make it send
// the data again.
const peerDataWaitMax = 250 * time.Millisecond

// Options of a gate.
type Options struct {
	Target time.Duration        // limit for the 99th percentile of client latencies; required
	Now    func() time.Duration // monotonic time since any fixed moment; required
}

// A Gate limits background work. A nil *Gate has no limit.
type Gate struct {
	now func() time.Duration

	mu         sync.Mutex // guards the fields below; never held during a wait
	controller *Controller
	overload   overloadGrantAudit
	queue      []*waiter
	// Time at which the slices granted so far are used up, at the current rate.
	paidUntil time.Duration
	stats     Stats
}

// A waiter is a request for slices.
type waiter struct {
	due  time.Duration // decides the order of waiters
	turn chan struct{} // signals that the waiter is now first in line; buffered
}

// New returns a gate without a limit until client requests begin.
func New(o Options) (*Gate, error) {
	if o.Target <= 0 || o.Now == nil {
		return nil, fmt.Errorf("admission: target is %v, want more than 0, and Now is required: %w",
			o.Target, store.ErrInvalid)
	}
	now := o.Now()
	return &Gate{
		now: o.Now, controller: NewController(o.Target, now),
		overload: overloadGrantAudit{target: o.Target, nextTick: now + tickInterval},
	}, nil
}

// Observe notes that a client request has ended, and how long it took.
func (g *Gate) Observe(latency time.Duration) {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.now()
	g.controller.Observe(now, latency)
	g.overload.observeLatency(now, latency)
}

// Stalled notes that the engine starts or stops holding up writes.
func (g *Gate) Stalled(begins bool) {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.controller.Stalled(g.now(), begins); begins {
		g.stats.Stalls++
	}
}

// Of returns a function that waits until background work on sizeBytes bytes may go on. It returns
// early with the error of ctx. If the size is known only after the work, call it then: that delays
// the next work.
func (g *Gate) Of(k Kind) func(ctx context.Context, sizeBytes int) error {
	return func(ctx context.Context, sizeBytes int) error {
		if g == nil {
			return ctx.Err()
		}
		return g.acquire(ctx, k, 1+float64(sizeBytes)/SliceBytes)
	}
}

// Arrived waits until sizeBytes bytes from another node may be stored. The sender knows only its
// own client latencies, so this node has to limit arrivals itself. Arrived waits for at most a
// quarter of a second, or half of the time left to the sender's deadline if that is less. It fails
// only if ctx ends.
func (g *Gate) Arrived(ctx context.Context, sizeBytes int) error {
	if g == nil {
		return ctx.Err()
	}

	most := peerDataWaitMax
	if deadline, ok := ctx.Deadline(); ok {
		most = min(most, time.Until(deadline)/2)
	}
	limited, cancel := context.WithTimeout(ctx, most)
	defer cancel()

	if err := g.Of(Arrival)(limited, sizeBytes); err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	g.mu.Lock()
	defer g.mu.Unlock()

	g.stats.WaitTimeouts++
	return nil
}

func (g *Gate) acquire(ctx context.Context, k Kind, slices float64) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	g.mu.Lock()
	defer g.mu.Unlock()

	began := g.now()
	defer func() { g.stats.Waited[k] += g.now() - began }()

	w := &waiter{due: began + time.Duration(k)*delayPerPriorityStep, turn: make(chan struct{}, 1)}
	g.enqueue(w)
	defer g.dequeue(w)

	for {
		first, wait := g.queue[0] == w, time.Duration(0)
		if first {
			if wait = g.trySpend(slices); wait <= 0 {
				g.stats.Granted[k] += slices
				g.overload.recordGrant(g.now(), slices)
				return nil
			}
		}
		if err := g.unlockAndWait(ctx, w, first, min(wait, tickInterval)); err != nil {
			return err
		}
	}
}

// unlockAndWait releases the lock and waits. The first waiter in line waits for d, and the others
// until they become first.
func (g *Gate) unlockAndWait(ctx context.Context, w *waiter, first bool, d time.Duration) error {
	g.mu.Unlock()
	defer g.mu.Lock()
	var passed <-chan time.Time
	if first {
		timer := time.NewTimer(d)
		defer timer.Stop()
		passed = timer.C
	}

	select {
	case <-passed: // check again: the share may have changed
	case <-w.turn:
	case <-ctx.Done():
		return ctx.Err()
	}
	return nil
}

// enqueue inserts a waiter behind all that are due earlier or at the same time.
func (g *Gate) enqueue(w *waiter) {
	i := len(g.queue)
	for i > 0 && g.queue[i-1].due > w.due {
		i--
	}
	g.queue = append(g.queue, nil)
	copy(g.queue[i+1:], g.queue[i:])
	g.queue[i] = w
}

// dequeue removes a waiter. If it was the first, dequeue wakes the next.
func (g *Gate) dequeue(w *waiter) {
	for i := range g.queue {
		if g.queue[i] != w {
			continue
		}
		g.queue = append(g.queue[:i], g.queue[i+1:]...)
		if i == 0 && len(g.queue) > 0 {
			select {
			case g.queue[0].turn <- struct{}{}:
			default: // it was woken already
			}
		}
		return
	}
}

// trySpend takes the slices, or returns how long to wait until the rate limit allows more.
func (g *Gate) trySpend(slices float64) (wait time.Duration) {
	now := g.now()
	share, limited := g.controller.Share(now)
	if !limited {
		g.paidUntil = now
		return 0
	}
	if wait = g.paidUntil - now; wait > 0 {
		return wait
	}
	g.paidUntil = now + time.Duration(slices/share*float64(time.Second))
	return 0
}

// Stats describe the gate. Counts are since New.
type Stats struct {
	Granted [Kinds]float64       // slices
	Waited  [Kinds]time.Duration // sum over all waiters
	Stalls  uint64               // times that the engine held up writes
	// Arrivals that proceeded without slices because their wait timed out.
	WaitTimeouts    uint64
	ShareReductions uint64 // times that the controller reduced the share
	// slices granted while client latency had been above the target for two seconds
	Late float64
	// the part of Late that exceeded the highest rate a working controller can allow in that
	// state; above 0 means a bug in the controller
	LateAboveLimit float64
	Share          float64       // slices a second now; ShareMax: no limit
	P99            time.Duration // of client latencies, as of the last decision
}

// Stats returns the counts. They are zero for a nil gate.
func (g *Gate) Stats() Stats {
	if g == nil {
		return Stats{}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	s := g.stats
	s.Share, _ = g.controller.Share(g.now())
	s.Late, s.LateAboveLimit = g.overload.grantedInOverload, g.overload.excess
	s.P99, s.ShareReductions = g.controller.P99(g.now()), g.controller.cuts
	return s
}
