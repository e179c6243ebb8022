package storage

import (
	"context"
	"fmt"
	"sync"

	"golang.org/x/sync/semaphore"

	"cartwheel/store"
	"cartwheel/store/ring"
)

// A lockTable has one lock for each key. The locks are semaphores, because their holders wait for
// the disk. In a simulation, time stands still while a goroutine waits with a mutex held.
type lockTable struct {
	mu    sync.Mutex // guards the map and the counts; never held during a wait
	locks map[partitionKey]*keyLock
}

type partitionKey struct {
	p   ring.Partition
	key store.Key
}

type keyLock struct {
	*semaphore.Weighted
	refs int // holder and waiters; at 0 the entry is deleted
}

// lock waits for the lock of a key and returns a function that releases it. Waiters are served in
// order.
func (t *lockTable) lock(ctx context.Context, at partitionKey) (unlock func(), err error) {
	l := t.addRef(at)
	if err := l.Acquire(ctx, 1); err != nil {
		t.dropRef(at, l)
		return nil, err
	}
	return func() {
		l.Release(1)
		t.dropRef(at, l)
	}, nil
}

func (t *lockTable) addRef(at partitionKey) *keyLock {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.locks[at]
	if l == nil {
		l = &keyLock{Weighted: semaphore.NewWeighted(1)}
		if t.locks == nil {
			t.locks = map[partitionKey]*keyLock{}
		}
		t.locks[at] = l
	}
	l.refs++
	return l
}

func (t *lockTable) dropRef(at partitionKey, l *keyLock) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l.refs--; l.refs == 0 {
		delete(t.locks, at)
	}
}

// A shutdownGate counts running operations, so that Close can wait for them.
type shutdownGate struct {
	mu      sync.Mutex
	closed  bool
	running sync.WaitGroup
}

// enter fails if the gate is closed or ctx has ended. Otherwise the caller must call leave.
func (g *shutdownGate) enter(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return fmt.Errorf("storage: %w", store.ErrClosed)
	}
	g.running.Add(1)
	return nil
}

func (g *shutdownGate) leave() { g.running.Done() }

// closeAndWait closes the gate and waits until all operations have ended. It reports whether this
// call closed it.
func (g *shutdownGate) closeAndWait() bool {
	g.mu.Lock()
	first := !g.closed
	g.closed = true
	g.mu.Unlock()
	g.running.Wait()
	return first
}
