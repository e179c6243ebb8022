package runner

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/verdict"
)

// progressTracker collects what Progress shows. The callback runs in one goroutine, which does not
// hold the lock.
type progressTracker struct {
	mu             sync.Mutex
	phase          harness.Phase
	since          time.Time
	limit          time.Duration
	counts         harness.Stats
	activeFaults   []harness.Fault
	activity       string
	previewSummary string
	pendingNotes   []Progress // not shown yet, oldest first
	changed        chan struct{}
	quit           chan struct{}
	wg             sync.WaitGroup
}

// pendingNotesMax limits the notes that wait for a slow callback.
const pendingNotesMax = 100

func (t *progressTracker) start(show func(Progress)) {
	t.changed, t.quit = make(chan struct{}, 1), make(chan struct{})
	if show != nil {
		t.wg.Go(func() { t.loop(show) })
	}
}

// stop ends the callbacks and waits for the last one.
func (t *progressTracker) stop() {
	close(t.quit)
	t.wg.Wait()
}

func (t *progressTracker) loop(show func(Progress)) {
	const every = 500 * time.Millisecond
	ticker := time.NewTicker(every)
	defer ticker.Stop()

	var rates rateMeter
	for {
		select {
		case <-t.quit:
			t.showNotes(show, &rates)
			return
		case <-t.changed:
			t.showNotes(show, &rates)
		case <-ticker.C:
			t.showNotes(show, &rates)
			p := t.snapshot()
			p.OpsPerSecond = rates.rate(p)
			show(p)
		}
	}
}

// showNotes calls the callback once for each new note.
func (t *progressTracker) showNotes(show func(Progress), rates *rateMeter) {
	t.mu.Lock()
	notes := t.pendingNotes
	t.pendingNotes = nil
	t.mu.Unlock()
	for _, p := range notes {
		p.OpsPerSecond = rates.last
		show(p)
	}
}

func (t *progressTracker) snapshot() Progress {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.snapshotLocked()
}

// snapshotLocked returns the current state. The caller holds the lock.
func (t *progressTracker) snapshotLocked() Progress {
	elapsed := time.Since(t.since)
	return Progress{
		Phase:     t.phase,
		Elapsed:   elapsed,
		Remaining: max(0, t.limit-elapsed),
		OK:        t.counts.OK,
		Fail:      t.counts.Fail,
		Info:      t.counts.Info,
		Active:    slices.Clone(t.activeFaults),
		Activity:  t.activity,
		SoFar:     t.previewSummary,
	}
}

func (t *progressTracker) update(f func()) {
	t.mu.Lock()
	f()
	t.mu.Unlock()
	select {
	case t.changed <- struct{}{}:
	default: // the callback will see both changes
	}
}

// addNoteLocked adds a note. The caller holds the lock.
func (t *progressTracker) addNoteLocked(note string) {
	if len(t.pendingNotes) < pendingNotesMax {
		p := t.snapshotLocked()
		p.Note = note
		t.pendingNotes = append(t.pendingNotes, p)
	}
}

func (t *progressTracker) addNote(note string) { t.update(func() { t.addNoteLocked(note) }) }

// addUndroppableNote adds a note that the callback may act on, and that is therefore never dropped.
func (t *progressTracker) addUndroppableNote(describe func(*Progress)) {
	t.update(func() {
		p := t.snapshotLocked()
		describe(&p)
		t.pendingNotes = append(t.pendingNotes, p)
	})
}

func (t *progressTracker) enterPhase(p harness.Phase, limit time.Duration, note string) {
	t.update(func() {
		t.phase, t.since, t.limit, t.activity = p, time.Now(), limit, ""
		t.addNoteLocked(note)
	})
}

// extendPhase raises the limit of the current phase.
func (t *progressTracker) extendPhase(limit time.Duration) {
	t.update(func() { t.limit = max(t.limit, limit) })
}

// setActivity sets [Progress.Activity]. It may be called often, because it causes no callback.
func (t *progressTracker) setActivity(text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.activity = text
}

func (t *progressTracker) countCompletion(k harness.Kind) {
	t.mu.Lock()
	defer t.mu.Unlock()
	verdict.AddToStats(&t.counts, k)
}

func (t *progressTracker) addActiveFault(f harness.Fault) {
	t.update(func() {
		t.activeFaults = append(t.activeFaults, f)
		slices.SortFunc(t.activeFaults, func(x, y harness.Fault) int { return cmp.Compare(x.ID, y.ID) })
		t.addNoteLocked(f.ID + " injected: " + story.Fault(f))
	})
}

func (t *progressTracker) removeActiveFault(f harness.Fault, outcome string) {
	t.update(func() {
		t.activeFaults = slices.DeleteFunc(t.activeFaults, func(x harness.Fault) bool { return x.ID == f.ID })
		t.addNoteLocked(f.ID + " " + outcome + ": " + story.Fault(f))
	})
}

// rateMeter computes the rate of operations.
type rateMeter struct {
	at    time.Time
	count int
	last  float64
}

func (m *rateMeter) rate(p Progress) float64 {
	now, count := time.Now(), p.OK+p.Fail+p.Info
	if !m.at.IsZero() && now.After(m.at) {
		m.last = float64(count-m.count) / now.Sub(m.at).Seconds()
	}
	m.at, m.count = now, count
	return m.last
}
