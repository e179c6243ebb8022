package monitor

import (
	"context"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
)

// A processWatch finds exits and starts by polling.
type processWatch struct {
	node    harness.NodeID
	inspect func(context.Context, harness.NodeID) (Process, error)

	ids      []string
	lastPoll time.Time // when the last successful poll began
	err      error     // of the last poll
	changes  []processChange

	mu        sync.Mutex // guards evictions, which are read during the run
	evictions []Eviction
}

type processChange struct {
	crash.Incident
	time time.Time
	ids  []string // of the processes that an exit has ended
}

func (w *processWatch) poll(ctx context.Context) {
	began := time.Now()
	var p Process
	if p, w.err = w.inspect(ctx, w.node); w.err != nil {
		return
	}

	now := time.Now()
	sameProcess := slices.ContainsFunc(p.IDs, func(id string) bool { return slices.Contains(w.ids, id) })
	if !w.lastPoll.IsZero() && !sameProcess && len(w.changes) < eventsMax {
		lag := now.Sub(w.lastPoll)
		if len(w.ids) > 0 {
			exit := crash.Incident{Type: crash.Exit, Lag: lag, Probed: p.Probed}
			w.changes = append(w.changes, processChange{exit, now, w.ids})
		}
		if len(p.IDs) > 0 {
			start := crash.Incident{Type: crash.Start, Lag: lag}
			w.changes = append(w.changes, processChange{start, now, nil})
		}
	}

	w.noteEviction(p, now)
	w.ids, w.lastPoll = p.IDs, began
	exit := w.exitOf(p.Ended)
	if exit == nil || exit.Status != "" {
		return
	}
	if exit.Status = p.Status; p.OOM {
		oom := crash.Incident{Type: crash.OOM, Lag: exit.Lag}
		w.changes = append(w.changes, processChange{oom, exit.time, nil})
	}
}

// exitOf returns the recorded exit of a process, or nil.
func (w *processWatch) exitOf(id string) *processChange {
	i := slices.IndexFunc(w.changes, func(c processChange) bool { return slices.Contains(c.ids, id) })
	if i < 0 {
		return nil
	}
	return &w.changes[i]
}
