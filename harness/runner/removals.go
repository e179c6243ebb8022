package runner

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/runner/monitor"
	"cartwheel/internal/ctxtime"
)

// removalPollEvery is the interval between checks for removed containers.
const removalPollEvery = time.Second

var errContainerRemoved = errors.New("was removed from outside the run")

// cancelOnRemoval returns a context that ends when somebody removes a container of the run, because
// nothing that follows proves anything about the store.
func (r *runState) cancelOnRemoval(ctx context.Context) (_ context.Context, stop func()) {
	if m := r.monitor.Load(); m == nil || m.Removals == nil {
		return ctx, func() {}
	}

	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for ctxtime.Sleep(ctx, removalPollEvery) {
			if err := r.checkNothingRemoved(ctx); err != nil {
				r.progress.addNote("the run ends early, because " + err.Error())
				cancel(err)
			}
		}
	})
	return ctx, func() { cancel(nil); watching.Wait() }
}

// checkNothingRemoved returns an error that names a removed container, if there is one.
func (r *runState) checkNothingRemoved(ctx context.Context) error {
	if all := r.monitor.Load().FindRemovals(ctx); len(all) > 0 {
		return fmt.Errorf("the container %s %w", all[0].Container, errContainerRemoved)
	}
	return nil
}

// removalLines returns the history lines for the removed containers. It also withdraws what the run
// has announced since a removal began, and keeps the series from reusing the nodes.
func (r *runState) removalLines(removals []monitor.Removal) (lines []harness.Op) {
	for _, removal := range removals {
		lines = append(lines, crash.IncidentLines(removal.Node, crash.Incident{
			Type: crash.Removal, At: removal.Time.Sub(*r.epoch.Load()), Message: removal.Container,
		})...)

		r.recording.announced.WithdrawSince(removal.Time)
		r.hasRecordedRemoval.Store(true)
		if s := r.opts.Series; s != nil {
			s.impaired = true
		}
	}
	return lines
}
