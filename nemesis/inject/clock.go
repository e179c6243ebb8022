package inject

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/inject/vdso"
)

// ErrNoProcess means that a node is dead, so that it has no clock.
var ErrNoProcess = errors.New("the node has no process")

const (
	// clockCheckInterval is the interval between checks of a skewed clock. The checks act as
	// heartbeats, and reapply the skew if the node has restarted by itself.
	clockCheckInterval = 250 * time.Millisecond
	clockTimeout       = time.Minute // timeout of one request, including the shaper's start
)

// A Clock is the wall clock of one node's processes. The shaper skews it (see package vdso), and
// restores it when its connection closes.
type Clock struct {
	agent       *agentProcess
	roots       func(context.Context) ([]int, error)
	wake        chan chan<- clockReading // asks for a request now
	stop        context.CancelFunc
	stopped     <-chan struct{}
	requestLoop sync.WaitGroup

	mu      sync.Mutex // guards what follows
	request vdso.Request
	since   time.Time
}

type clockReading struct {
	offset time.Duration
	err    error
}

// NewClock returns a clock without skew. open starts the shaper with the given arguments. roots
// finds the node's processes; it is nil if the shaper knows the node's container. Both return
// [ErrNoProcess] for a dead node.
func NewClock(open Opener, roots func(context.Context) ([]int, error)) *Clock {
	ctx, stop := context.WithCancel(context.Background())
	k := &Clock{
		agent: newAgentProcess(open, "clock"), roots: roots,
		wake: make(chan chan<- clockReading), stop: stop, stopped: ctx.Done(),
	}
	k.requestLoop.Go(func() { k.runRequestLoop(ctx) })
	return k
}

// Close disconnects from the shaper, which then removes any skew.
func (k *Clock) Close() {
	k.stop()
	k.requestLoop.Wait()
	k.agent.close()
}

// Skewed reports whether a skew is currently requested.
func (k *Clock) Skewed() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.request.Skew != harness.Skew{}
}

// Skew sets the skew of the node's present and future processes.
func (k *Clock) Skew(ctx context.Context, s harness.Skew) error {
	if err := s.Valid(); err != nil && s != (harness.Skew{}) {
		return err
	}
	k.mu.Lock()
	k.request, k.since = vdso.Request{Skew: s, ID: k.request.ID + 1}, time.Now()
	k.mu.Unlock()
	if _, err := k.Offset(ctx); !errors.Is(err, ErrNoProcess) {
		return err
	}
	return nil
}

// Offset checks that every process has the skew, and measures it.
func (k *Clock) Offset(ctx context.Context) (time.Duration, error) {
	answer := make(chan clockReading, 1)
	select {
	case k.wake <- answer:
	case <-k.stopped:
		return 0, ErrNotRunning
	case <-ctx.Done():
		return 0, ctx.Err()
	}

	select {
	case r := <-answer:
		return r.offset, r.err
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

// CheckSkewSupport sets the clock back by an hour, verifies that, and corrects it.
func (k *Clock) CheckSkewSupport(ctx context.Context) error {
	if err := k.Skew(ctx, harness.Skew{Offset: -time.Hour}); err != nil {
		return err
	}
	got, err := k.Offset(ctx)
	if err == nil && (got+time.Hour).Abs() > time.Second {
		err = fmt.Errorf("a clock that was set back by an hour is off by %v", got)
	}
	return errors.Join(err, k.Skew(ctx, harness.Skew{}))
}

// runRequestLoop sends all requests to the shaper. It does not use the callers' contexts, because
// canceling a request would close the connection and so heal the fault.
func (k *Clock) runRequestLoop(ctx context.Context) {
	for rest := clockCheckInterval; ; {
		var check <-chan time.Time
		if k.Skewed() {
			check = time.After(rest)
		}
		select {
		case answer := <-k.wake:
			answer <- k.readOffset(ctx)
		case <-check:
			begun := time.Now()
			k.readOffset(ctx) // an error that persists is found by the next call of Offset
			// On a slow machine or link, leave time for other requests.
			rest = min(max(clockCheckInterval, 2*time.Since(begun)), vdso.IdleTimeout/10)
		case <-ctx.Done():
			return
		}
	}
}

func (k *Clock) readOffset(ctx context.Context) clockReading {
	ctx, cancel := context.WithTimeout(ctx, clockTimeout)
	defer cancel()
	reply, err := k.sendRequest(ctx)
	if err != nil && !errors.Is(err, ErrNoProcess) { // the shaper may have exited with the node
		reply, err = k.sendRequest(ctx)
	}
	if err == nil && reply.Error != "" {
		err = errors.New(reply.Error)
	}
	return clockReading{reply.Offset, err}
}

func (k *Clock) sendRequest(ctx context.Context) (reply vdso.Reply, err error) {
	var roots []int
	var rootsErr error
	if k.roots != nil { // a dead node's shaper must still learn that the fault is healed
		if roots, rootsErr = k.roots(ctx); rootsErr != nil && !errors.Is(rootsErr, ErrNoProcess) {
			return reply, rootsErr
		}
	}

	// Start the shaper first, so that its start-up time does not make the skew's age stale.
	if err := k.agent.call(ctx, "", func(*bufio.Reader) error { return nil }); err != nil {
		return reply, err
	}

	k.mu.Lock()
	q := k.request
	if q.Roots = roots; q.ID > 0 {
		q.Age = time.Since(k.since)
	}
	k.mu.Unlock()

	if err := k.agent.exchangeJSON(ctx, q, &reply); err != nil {
		return reply, err
	}
	return reply, rootsErr
}
