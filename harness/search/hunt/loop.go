package hunt

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness/runner"
)

// consecutiveAbortsMax is the number of consecutive aborted runs after which the hunt stops.
const consecutiveAbortsMax = 3

var errNeedsMachine = errors.New("another run of the hunt needed the machine")

// loop begins rounds while the sources have some, and returns when no round is running any more.
func (h *Hunt) loop(ctx context.Context) error {
	ctx, h.abort = context.WithCancelCause(ctx)
	defer h.abort(nil)

	h.loopCalls = make(chan func())
	again := time.NewTicker(time.Second) // the machine may have room for another round by then
	defer again.Stop()

	for h.beginRounds(ctx); len(h.running)+h.closingClusters > 0; h.beginRounds(ctx) {
		isStarting := slices.ContainsFunc(h.running, (*attempt).isStartingNodes)
		h.clusters.limit.update(len(h.running) == h.clusters.limit.now && !isStarting)

		select {
		case call := <-h.loopCalls:
			call()
		case <-again.C:
		}
	}

	h.workers.Wait()
	h.appendEntry(logEntry{End: interruption(ctx) == nil})
	return errors.Join(interruption(ctx), h.cleanUpErr)
}

// interruption returns why the hunt has not come to its end, or nil. The deadline is a regular end.
func interruption(ctx context.Context) error {
	if isPastDeadline(ctx) {
		return nil
	}
	return context.Cause(ctx)
}

// callInLoop lets the goroutine of the loop call a function for a run, and waits for it.
func (h *Hunt) callInLoop(call func()) {
	done := make(chan struct{})
	h.loopCalls <- func() {
		defer close(done)
		call()
	}
	<-done
}

// beginRounds begins the next rounds while there is room for them. If there are none, it gives up
// the idle clusters.
func (h *Hunt) beginRounds(ctx context.Context) {
	for ctx.Err() == nil {
		r, ok := h.planner.next(h.elapsed(), roundsOf(h.running))
		switch {
		case !ok:
			h.giveUpIdleClusters(ctx)
			return
		case !h.hasRoomFor(r):
			h.makeRoomFor(r)
			return
		case r.Purpose == forShrinking:
			h.shrinkFailure(ctx, r)
		default:
			h.startRound(ctx, r)
		}
	}
	h.giveUpIdleClusters(ctx)
}

func roundsOf(attempts []*attempt) (rounds []round) {
	for _, a := range attempts {
		rounds = append(rounds, a.round)
	}
	return rounds
}

// hasRoomFor reports whether a round may begin beside those that are running.
func (h *Hunt) hasRoomFor(r round) bool {
	if len(h.running)+h.closingClusters == 0 {
		return true
	}
	return h.closingClusters == 0 && len(h.running) < h.clusters.limit.now &&
		!slices.ContainsFunc(h.running, func(a *attempt) bool { return !r.mayRunBeside(a.round) })
}

// makeRoomFor ends the loads of the search for the repeat of a run that may have seen a bug.
func (h *Hunt) makeRoomFor(r round) {
	for _, a := range h.running {
		if r.Limit != "" && a.round.Limit == "" && a.round.countsAsSeedRun() {
			a.control.EndLoad(errNeedsMachine)
		}
	}
}

// giveUpIdleClusters begins to give up the clusters for which no round is left. Those of replays
// stay while any round runs, because its result may call for more.
func (h *Hunt) giveUpIdleClusters(ctx context.Context) {
	h.clusters.idle = slices.DeleteFunc(h.clusters.idle, func(c *pooledCluster) bool {
		if len(h.running) > 0 && !c.shape.forSearch {
			return false
		}

		h.closingClusters++
		h.workers.Go(func() {
			err := h.giveUpClusters(ctx, c)
			h.callInLoop(func() {
				h.handleCleanUpError(err)
				h.closingClusters--
			})
		})
		return true
	})
}

// handleCleanUpError ends the hunt if the error says that the user must repair the nodes first.
func (h *Hunt) handleCleanUpError(err error) {
	if errors.Is(err, runner.ErrNotCleanedUp) {
		h.cleanUpErr = errors.Join(h.cleanUpErr, err)
		h.abort(errors.New("the hunt cannot go on"))
	}
}

// stopAfterRepeatedAborts ends the hunt if too many runs in a row had an error.
func (h *Hunt) stopAfterRepeatedAborts(err error) {
	h.consecutiveAborts++
	if err == nil {
		h.consecutiveAborts = 0
	} else if h.consecutiveAborts >= consecutiveAbortsMax {
		h.abort(fmt.Errorf("%d runs in a row were aborted; the same command resumes the hunt. "+
			"The last error: %w", consecutiveAbortsMax, err))
	}
}
