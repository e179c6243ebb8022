package storage

import (
	"runtime"
	"sync"
)

// groupBytesMax is the size from which a group takes no more batches.
const groupBytesMax = 1 << 20

// A grouper combines the batches of concurrent writers, so that they share one sync. It uses no
// timer, so a single writer is not delayed.
//
// Pebble also shares syncs, but starts one as soon as the first writer waits. On a busy CPU the
// other writers have not run by then, even if their requests arrived in the same message.
type grouper struct {
	commit func(*Batch) error // applies and syncs
	yield  func(place int)    // see Options.Yield
	turn   chan struct{}      // holds a token while a group is committed

	mu   sync.Mutex // guards open, and its batch
	open *group     // the group that new writers join; nil if there is none
}

type group struct {
	batch   Batch
	writers int
	done    chan struct{}
	err     error // set before done is closed
}

func newGrouper(commit func(*Batch) error) *grouper {
	return &grouper{commit: commit, yield: yieldFirst, turn: make(chan struct{}, 1)}
}

// yieldFirst is the default of Options.Yield.
func yieldFirst(place int) {
	if place == 0 {
		runtime.Gosched()
	}
}

// apply returns when b is on disk. The first writer of a group commits for all.
func (gr *grouper) apply(b *Batch) error {
	g, place := gr.join(b)
	if place > 0 {
		<-g.done
		gr.yield(place)
		return g.err
	}
	gr.turn <- struct{}{}
	gr.yield(0) // writers that are ready to run join now
	gr.mu.Lock()
	if gr.open == g {
		gr.open = nil
	}
	gr.mu.Unlock()
	g.err = gr.commit(&g.batch)
	<-gr.turn
	close(g.done)
	return g.err
}

// join adds b to the open group, and returns how many writers have joined it before.
func (gr *grouper) join(b *Batch) (g *group, place int) {
	gr.mu.Lock()
	defer gr.mu.Unlock()
	if gr.open == nil || gr.open.batch.sizeBytes >= groupBytesMax {
		gr.open = &group{done: make(chan struct{})}
	}
	g = gr.open
	g.batch.ops = append(g.batch.ops, b.ops...)
	g.batch.sizeBytes += b.sizeBytes
	g.writers++
	return g, g.writers - 1
}

// A sharingKV lets concurrent writers share a sync.
type sharingKV struct {
	KV
	groups *grouper
}

// shareSyncs returns kv with shared syncs. yield may be nil.
func shareSyncs(kv KV, yield func(place int)) KV {
	groups := newGrouper(func(b *Batch) error { return kv.Apply(b, true) })
	if yield != nil {
		groups.yield = yield
	}
	return sharingKV{kv, groups}
}

func (s sharingKV) Apply(b *Batch, sync bool) error {
	if sync {
		return s.groups.apply(b)
	}
	return s.KV.Apply(b, false)
}
