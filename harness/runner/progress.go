package runner

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
)

// board collects what Progress shows. The callback runs in one goroutine, which does not hold the
// lock.
type board struct {
	mu      sync.Mutex
	phase   harness.Phase
	since   time.Time
	limit   time.Duration
	counts  harness.Stats
	active  []harness.Fault
	soFar   string
	notes   []Progress // not shown yet, oldest first
	changed chan struct{}
	quit    chan struct{}
	wg      sync.WaitGroup
}

// notesMax limits the notes that wait for a slow callback.
const notesMax = 100

func (b *board) start(show func(Progress)) {
	b.changed, b.quit = make(chan struct{}, 1), make(chan struct{})
	if show != nil {
		b.wg.Go(func() { b.loop(show) })
	}
}

// stop ends the callbacks and waits for the last one.
func (b *board) stop() {
	close(b.quit)
	b.wg.Wait()
}

func (b *board) loop(show func(Progress)) {
	const every = 500 * time.Millisecond
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	var rates meter
	for {
		select {
		case <-b.quit:
			b.showNotes(show, &rates)
			return
		case <-b.changed:
			b.showNotes(show, &rates)
		case <-ticker.C:
			b.showNotes(show, &rates)
			p := b.snapshot()
			p.OpsPerSecond = rates.rate(p)
			show(p)
		}
	}
}

// showNotes calls the callback once for each new note.
func (b *board) showNotes(show func(Progress), rates *meter) {
	b.mu.Lock()
	notes := b.notes
	b.notes = nil
	b.mu.Unlock()
	for _, p := range notes {
		p.OpsPerSecond = rates.last
		show(p)
	}
}

func (b *board) snapshot() Progress {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.now()
}

// now returns the current state. The caller holds the lock.
func (b *board) now() Progress {
	elapsed := time.Since(b.since)
	return Progress{
		Phase: b.phase, Elapsed: elapsed, Remaining: max(0, b.limit-elapsed),
		OK: b.counts.OK, Fail: b.counts.Fail, Info: b.counts.Info,
		Active: slices.Clone(b.active), SoFar: b.soFar,
	}
}

func (b *board) change(f func()) {
	b.mu.Lock()
	f()
	b.mu.Unlock()
	select {
	case b.changed <- struct{}{}:
	default: // the callback will see both changes
	}
}

// say adds a note. The caller holds the lock.
func (b *board) say(note string) {
	if len(b.notes) < notesMax {
		p := b.now()
		p.Note = note
		b.notes = append(b.notes, p)
	}
}

func (b *board) note(note string) { b.change(func() { b.say(note) }) }

// announce adds a note that the callback may act on, and that is therefore never dropped.
func (b *board) announce(describe func(*Progress)) {
	b.change(func() {
		p := b.now()
		describe(&p)
		b.notes = append(b.notes, p)
	})
}

func (b *board) enter(p harness.Phase, limit time.Duration, note string) {
	b.change(func() {
		b.phase, b.since, b.limit = p, time.Now(), limit
		b.say(note)
	})
}

// extend raises the limit of the current phase.
func (b *board) extend(limit time.Duration) { b.change(func() { b.limit = max(b.limit, limit) }) }

func (b *board) completed(k harness.Kind) {
	b.mu.Lock()
	defer b.mu.Unlock()
	count(&b.counts, k)
}

func (b *board) injected(f harness.Fault) {
	b.change(func() {
		b.active = append(b.active, f)
		slices.SortFunc(b.active, func(x, y harness.Fault) int { return cmp.Compare(x.ID, y.ID) })
		b.say(f.ID + " injected: " + f.Kind + " " + f.Name)
	})
}

func (b *board) ended(f harness.Fault, outcome string) {
	b.change(func() {
		b.active = slices.DeleteFunc(b.active, func(x harness.Fault) bool { return x.ID == f.ID })
		b.say(f.ID + " " + outcome + ": " + f.Kind + " " + f.Name)
	})
}

// meter computes the rate of operations.
type meter struct {
	at    time.Time
	count int
	last  float64
}

func (m *meter) rate(p Progress) float64 {
	now, count := time.Now(), p.OK+p.Fail+p.Info
	if !m.at.IsZero() && now.After(m.at) {
		m.last = float64(count-m.count) / now.Sub(m.at).Seconds()
	}
	m.at, m.count = now, count
	return m.last
}

func count(s *harness.Stats, k harness.Kind) {
	switch k {
	case harness.OK:
		s.OK++
	case harness.Fail:
		s.Fail++
	case harness.Info:
		s.Info++
	}
}
