package monitor

import (
	"context"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/crash"
)

// A processWatch finds exits and starts by polling.
type processWatch struct {
	node harness.NodeID
	look func(context.Context, harness.NodeID) (Process, error)

	ids     []string
	seen    time.Time // when the last successful poll began
	err     error     // of the last poll
	changes []change
}

type change struct {
	crash.Incident
	time time.Time
	ids  []string // of an exit whose status is not known yet
}

func (w *processWatch) poll(ctx context.Context) {
	began := time.Now()
	var p Process
	if p, w.err = w.look(ctx, w.node); w.err != nil {
		return
	}
	now := time.Now()
	same := slices.ContainsFunc(p.IDs, func(id string) bool { return slices.Contains(w.ids, id) })
	if !w.seen.IsZero() && !same && len(w.changes) < eventsMax {
		lag := now.Sub(w.seen)
		if len(w.ids) > 0 {
			exit := crash.Incident{Type: crash.Exit, Lag: lag, Probed: p.Probed}
			exit.Deleted = slices.Contains(w.ids, p.Deleted)
			w.changes = append(w.changes, change{exit, now, w.ids})
		}
		if len(p.IDs) > 0 {
			start := crash.Incident{Type: crash.Start, Lag: lag}
			w.changes = append(w.changes, change{start, now, nil})
		}
	}
	w.ids, w.seen = p.IDs, began
	i := slices.IndexFunc(w.changes, func(c change) bool { return slices.Contains(c.ids, p.Ended) })
	if i < 0 {
		return
	}
	exit := &w.changes[i]
	if exit.Status, exit.ids = p.Status, nil; p.OOM {
		oom := crash.Incident{Type: crash.OOM, Lag: exit.Lag}
		w.changes = append(w.changes, change{oom, exit.time, nil})
	}
}
