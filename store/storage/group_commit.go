package storage

import (
	"runtime"
	"sync"
)

// commitGroupBytesMax is the size from which a group takes no more batches.
const commitGroupBytesMax = 1 << 20

// A groupCommitter combines the batches of concurrent writers, so that they share one sync. It uses
// no timer, so a single writer is not delayed.
//
// Pebble also shares syncs, but starts one as soon as the first writer waits. On a busy CPU the
// other writers have not run by then, even if their requests arrived in the same message.
type groupCommitter struct {
	commit func(*Batch) error // applies and syncs
	yield  func(place int)    // see Options.Yield
	turn   chan struct{}      // holds a token while a group is committed

	mu   sync.Mutex   // guards open, and its batch
	open *commitGroup // the group that new writers join; nil if there is none
}

type commitGroup struct {
	batch   Batch
	writers int
	done    chan struct{}
	err     error // set before done is closed
}

func newGroupCommitter(commit func(*Batch) error) *groupCommitter {
	return &groupCommitter{commit: commit, yield: yieldIfFirstWriter, turn: make(chan struct{}, 1)}
}

// yieldIfFirstWriter is the default of Options.Yield.
func yieldIfFirstWriter(place int) {
	if place == 0 {
		runtime.Gosched()
	}
}

// apply returns when b is on disk. The first writer of a group commits for all.
func (gr *groupCommitter) apply(b *Batch) error {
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
func (gr *groupCommitter) join(b *Batch) (g *commitGroup, place int) {
	gr.mu.Lock()
	defer gr.mu.Unlock()
	if gr.open == nil || gr.open.batch.sizeBytes >= commitGroupBytesMax {
		gr.open = &commitGroup{done: make(chan struct{})}
	}
	g = gr.open
	g.batch.ops = append(g.batch.ops, b.ops...)
	g.batch.sizeBytes += b.sizeBytes
	g.writers++
	return g, g.writers - 1
}

// A groupCommitKV lets concurrent writers share a sync.
type groupCommitKV struct {
	KV
	groups *groupCommitter
}

// withGroupCommit returns kv with shared syncs. yield may be nil.
func withGroupCommit(kv KV, yield func(place int)) KV {
	groups := newGroupCommitter(func(b *Batch) error { return kv.Apply(b, true) })
	if yield != nil {
		groups.yield = yield
	}
	return groupCommitKV{kv, groups}
}

func (v groupCommitKV) Apply(b *Batch, sync bool) error {
	if sync {
		return v.groups.apply(b)
	}
	return v.KV.Apply(b, false)
}
