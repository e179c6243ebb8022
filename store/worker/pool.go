package worker

import (
	"sync"
	"sync/atomic"
)

// A Pool is a set of goroutines. It is safe for concurrent use.
type Pool struct {
	work    chan func() // to idle goroutines
	idleMax int32
	idle    atomic.Int32
	workers sync.WaitGroup
}

// NewPool returns a pool that keeps at most idleMax idle goroutines.
func NewPool(idleMax int) *Pool { return &Pool{work: make(chan func()), idleMax: int32(idleMax)} }

// Go runs f on a goroutine of the pool and returns at once. Do not call it during or after Close.
func (p *Pool) Go(f func()) {
	select {
	case p.work <- f:
	default:
		p.workers.Go(func() { p.runWorker(f) })
	}
}

func (p *Pool) runWorker(f func()) {
	for ok := true; ok; {
		f()
		f = nil // let the garbage collector free what f refers to
		if p.idle.Add(1) > p.idleMax {
			ok = false
		} else {
			f, ok = <-p.work
		}
		p.idle.Add(-1)
	}
}

// Close waits until all functions have returned and all goroutines have ended. Call it once.
func (p *Pool) Close() {
	close(p.work)
	p.workers.Wait()
}
