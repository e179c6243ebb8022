package hunt

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"cartwheel/harness/runner"
)

const (
	// heavyRoundsMax is the most rounds with a heavy load at a time; their histories take memory.
	heavyRoundsMax     = 2
	coresPerHeavyRound = 4 // that each of them needs
	// consecutiveAbortsMax is the number of consecutive aborted runs after which the hunt stops.
	consecutiveAbortsMax = 3
)

// loop begins rounds while the sources have some, and returns when no round is running any more.
func (h *Hunt) loop(ctx context.Context) error {
	ctx, h.abort = context.WithCancelCause(ctx)
	defer h.abort(nil)

	h.loopCalls = make(chan func())
	again := time.NewTicker(time.Second) // the machine may have room for another round by then
	defer again.Stop()

	for h.beginRounds(ctx); len(h.running) > 0 || h.giveUpIdleClusters(ctx); h.beginRounds(ctx) {
		if len(h.running) == 0 { // a check of redundancy may have found a failure to replay
			continue
		}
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

func (h *Hunt) beginRounds(ctx context.Context) {
	for ctx.Err() == nil {
		r, ok := h.planner.next(h.elapsed(), roundsOf(h.running))
		if !ok || !h.hasRoomFor(r) {
			break
		}

		if r.Purpose == forShrinking {
			h.shrinkFailure(ctx, r)
		} else {
			h.startRound(ctx, r, &h.clusters)
		}
	}

	h.scheduleRapidFaults(ctx)
	h.scheduleEpisode(ctx)
}

func roundsOf(attempts []*attempt) (rounds []round) {
	for _, a := range attempts {
		rounds = append(rounds, a.round)
	}
	return rounds
}

// mainAttempts returns the running attempts, except for those on the clusters of side rounds.
func (h *Hunt) mainAttempts() []*attempt {
	return filter(h.running, func(a *attempt) bool { return a.pool == &h.clusters })
}

// hasRoomFor reports whether a round may begin beside those that are running. The extra cluster takes
// control runs, and other light rounds until every kind of fault has been tried.
func (h *Hunt) hasRoomFor(r round) bool {
	running := h.mainAttempts()
	switch {
	case len(running) == 0:
		return true
	case !slices.ContainsFunc(running, func(a *attempt) bool { return !a.round.isLightReplay() }):
		return r.isLightReplay() && len(running) < h.clusters.replaysAtOnce()
	case r.isControl() && h.hasRoomForExtraCluster():
		return true
	case !r.needsWholeMachine() && h.hasRoomForExtraCluster():
		if _, isDue := h.planner.firstProposal((*planner).nextUntriedKind); isDue {
			return true
		}
	}

	// A run that has been evaluated is stopping or returning its cluster.
	blocks := func(a *attempt) bool { return a.evaluated || !a.round.countsAsSeedRun() }
	heavy := len(filter(running, func(a *attempt) bool { return a.round.isHeavy() }))
	return !slices.ContainsFunc(running, blocks) && h.clusters.hasRoom(len(running)) &&
		heavy < min(heavyRoundsMax, max(1, runtime.GOMAXPROCS(0)/coresPerHeavyRound))
}

// giveUpIdleClusters gives up all clusters while no round is running, and reports whether there
// were any.
func (h *Hunt) giveUpIdleClusters(ctx context.Context) bool {
	idle := slices.Concat(h.clusters.idle, h.rapidClusters.idle, h.episodeClusters.idle)
	h.clusters.idle, h.rapidClusters.idle, h.episodeClusters.idle = nil, nil, nil

	left := len(idle)
	for _, c := range idle {
		h.workers.Go(func() {
			err := h.giveUpClusters(ctx, c)
			h.callInLoop(func() {
				h.handleCleanUpError(err)
				left--
			})
		})
	}
	for left > 0 {
		(<-h.loopCalls)()
	}
	return len(idle) > 0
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
