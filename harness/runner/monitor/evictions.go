package monitor

import (
	"slices"
	"time"

	"cartwheel/harness"
)

// An Eviction is the eviction or the deletion of a node's pod, by anybody.
type Eviction struct {
	// The pod was last seen intact at After, and the eviction was noticed at Seen.
	After, Seen time.Time
	Replaced    bool // the node runs a new process

	process string // the id of the process that the eviction has ended
}

// Evictions returns the evictions of a node that have been seen so far, in order.
func (m *Monitor) Evictions(n harness.NodeID) []Eviction {
	w := m.watches[n]
	if w == nil {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.evictions)
}

// noteEviction updates the evictions from a poll. A deletion is usually seen before the exit of the
// process, but the kubelet reports its own evictions only after the exit.
func (w *processWatch) noteEviction(p Process, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()

	e := Eviction{After: w.lastPoll, Seen: now, process: p.Deleted}
	watched := slices.Contains(w.ids, p.Deleted) // false for an eviction before the run
	if exit := w.exitOf(p.Deleted); exit != nil {
		exit.Deleted, watched = true, true
		e.After = exit.time.Add(-exit.Lag)
	}
	if n := len(w.evictions); watched && (n == 0 || w.evictions[n-1].process != p.Deleted) {
		w.evictions = append(w.evictions, e)
	}

	for i, e := range w.evictions {
		w.evictions[i].Replaced = e.Replaced || len(p.IDs) > 0 && !slices.Contains(p.IDs, e.process)
	}
}
