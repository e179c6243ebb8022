package coordinator

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"cartwheel/store"
	"cartwheel/store/ring/transition"
	"cartwheel/store/worker"
)

// A Coordinator serves requests for all keys on behalf of one node.
type Coordinator struct {
	opts  Options
	log   *slog.Logger
	stats counters

	ctx       context.Context // for replica calls, which may outlive their request; Close cancels it
	cancel    context.CancelFunc
	work      sync.WaitGroup // tracks requests and their background work
	pool      *worker.Pool   // runs replica calls and background work
	closePool sync.Once

	mu       sync.Mutex // guards the fields below; never held while blocking
	inFlight int
	closed   bool
}

// idleWorkersMax is the number of idle goroutines that the pool keeps for later requests.
const idleWorkersMax = 64

// New returns a coordinator. It starts no background work.
func New(o Options) (*Coordinator, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}
	c := &Coordinator{opts: o, log: o.Logger.With("component", "coordinator"), pool: worker.NewPool(idleWorkersMax)}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c, nil
}

// Close cancels all requests and waits for their goroutines. Writes that have not reached every
// owner are stored as hints on this node, so Local must still be open.
func (c *Coordinator) Close() error {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.cancel()
	c.work.Wait()
	c.closePool.Do(c.pool.Close)
	return nil
}

// admitRequest admits a request, unless the coordinator is closed or overloaded. The caller must
// call releaseRequest when an admitted request ends.
func (c *Coordinator) admitRequest() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed:
		return fmt.Errorf("coordinator: %w", store.ErrClosed)
	case c.inFlight >= c.opts.InFlight:
		c.stats.refused.Add(1)
		return fmt.Errorf("coordinator: %d requests in flight: %w", c.inFlight, store.ErrOverloaded)
	}
	c.inFlight++
	c.work.Add(1)
	return nil
}

// admitSize keeps memory for a request that adds valueBytes to a key with n replicas. The caller
// may release it at the reply, because the heap shows the copies that live longer.
func (c *Coordinator) admitSize(key store.Key, valueBytes, n int) (release func(), err error) {
	if release, err = c.opts.Memory.Admit(n * (c.opts.Memory.LastSize(key) + valueBytes)); err != nil {
		c.stats.refused.Add(1)
		return nil, fmt.Errorf("coordinator: %w", err)
	}
	return release, nil
}

// checkSize fails if there is no memory to go on with an answer that has sizeBytes of a key.
func (c *Coordinator) checkSize(key store.Key, sizeBytes int) error {
	c.opts.Memory.NoteSize(key, sizeBytes)
	return c.opts.Memory.Check(sizeBytes)
}

// runInBackground runs f in the background. It may only be called between a request's admitRequest
// and releaseRequest.
func (c *Coordinator) runInBackground(f func()) {
	c.work.Add(1)
	c.pool.Go(func() {
		defer c.work.Done()
		f()
	})
}

func (c *Coordinator) releaseRequest() {
	c.mu.Lock()
	c.inFlight--
	c.mu.Unlock()
	c.work.Done()
}

// isUp reports whether the failure detector considers a node reachable. This node is always up.
func (c *Coordinator) isUp(n store.NodeID) bool { return n == c.opts.Self || c.opts.Detector.Up(n) }

// isReadable is isUp for reads, which a node also answers when its disk accepts no writes.
func (c *Coordinator) isReadable(n store.NodeID) bool {
	d, ok := c.opts.Detector.(interface{ Readable(n store.NodeID) bool })
	return c.isUp(n) || ok && d.Readable(n)
}

// checkSelfIsMember returns an error if this node is not a member. Layout changes wait only for
// requests that members coordinate, so a non-member's write could miss the new owners.
func (c *Coordinator) checkSelfIsMember(h transition.History) error {
	if !h.Coordinates(c.opts.Self) {
		return fmt.Errorf("coordinator: %s has not joined, or has left: %w", c.opts.Self, store.ErrNotMember)
	}
	return nil
}

// withOptionalTimeout adds the timeout of a request's options, if there is one, to the caller's
// context.
func withOptionalTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout == 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, timeout)
}
