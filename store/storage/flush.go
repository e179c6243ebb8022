package storage

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// A flushProgress counts the changes of one database that may not be on disk yet. The log is
// written in order, so a sync also covers everything that was written before.
type flushProgress struct {
	written atomic.Uint64 // buffered changes that were applied
	flushed atomic.Uint64 // those of them that are on disk
}

// markFlushed records that the first n changes are on disk.
func (p *flushProgress) markFlushed(n uint64) {
	for was := p.flushed.Load(); was < n && !p.flushed.CompareAndSwap(was, n); was = p.flushed.Load() {
	}
}

// A flusher syncs buffered writes, at most Options.FlushAfter after they were acknowledged.
// (Paper, section 6.1: the engine's memtable serves as the object buffer.)
type flusher struct {
	data, hints flushProgress
	dirty       chan struct{} // has a message while there are buffered writes
	quit        chan struct{}
	work        sync.WaitGroup
}

func (r *Replica) startFlusher() {
	f := &r.flusher
	f.dirty, f.quit = make(chan struct{}, 1), make(chan struct{})
	f.work.Go(func() {
		for {
			select {
			case <-f.quit:
				return
			case <-f.dirty:
			}
			wait := time.NewTimer(r.opts.FlushAfter)
			select {
			case <-f.quit:
				wait.Stop()
				return
			case <-wait.C:
			}
			if err := r.flushAll(); err != nil {
				r.log.Warn("could not sync buffered writes", "err", err)
			}
		}
	})
}

// stopFlusher stops the flusher and waits for its end.
func (r *Replica) stopFlusher() {
	close(r.flusher.quit)
	r.flusher.work.Wait()
}

// Flush waits until everything that was acknowledged before is on disk.
func (r *Replica) Flush(ctx context.Context) error {
	if err := r.gate.enter(ctx); err != nil {
		return err
	}
	defer r.gate.leave()

	return r.flushAll()
}

func (r *Replica) flushAll() error { return errors.Join(r.flush(r.data), r.flush(r.hints)) }

func (r *Replica) flushProgressFor(kv KV) *flushProgress {
	if kv == r.hints {
		return &r.flusher.hints
	}
	return &r.flusher.data
}

// flush syncs a database if it has buffered changes.
func (r *Replica) flush(kv KV) error {
	if p := r.flushProgressFor(kv); p.flushed.Load() == p.written.Load() {
		return nil
	}
	var b Batch
	b.Set(syncBarrierKey, nil)
	if err := r.writeIgnoringFence(kv, &b); err != nil { // fenced data may be the only copy
		return fmt.Errorf("flush: %w", err)
	}
	return nil
}

// applyBuffered applies a change without a sync. The flusher syncs it later.
func (r *Replica) applyBuffered(kv KV, b *Batch) error {
	if err := kv.Apply(b, false); err != nil {
		return r.recordWriteError(err)
	}
	r.flushProgressFor(kv).written.Add(1)
	select {
	case r.flusher.dirty <- struct{}{}:
	default:
	}
	return nil
}
