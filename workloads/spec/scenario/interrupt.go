package scenario

import (
	"context"
	"errors"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"

	"cartwheel/internal/gotest"
	"cartwheel/internal/interrupt"
)

// withInterrupts returns a context that also ends with a signal, and shortly before "go test" would
// end the process. Either would leave the faults active. finish reports whether a signal has come.
func withInterrupts(parent context.Context, deadline time.Time) (_ context.Context, finish func() (signalled bool)) {
	signals, stopSignals := interrupt.OnSignals()
	ctx, cancel := context.WithCancelCause(parent)
	release := context.AfterFunc(signals, func() { cancel(interrupt.ErrSignal) })
	ctx, cancelDeadline := gotest.BeforeTimeout(ctx, deadline)

	return ctx, func() bool {
		cancelDeadline()
		release()
		cancel(nil)
		stopSignals()
		return errors.Is(context.Cause(signals), interrupt.ErrSignal)
	}
}

// cleanupLimit is how long Ginkgo waits for an interrupted run, after the spec's grace period.
const cleanupLimit = 10 * time.Minute

// withSpecInterrupts is [withInterrupts] for a spec. Ginkgo does not go on before finish is called.
func withSpecInterrupts(parent context.Context) (_ context.Context, finish func()) {
	ctx, finishSignals := withInterrupts(parent, gotest.Deadline())
	signalled := make(chan bool, 1)

	ginkgo.DeferCleanup(func(ginkgo.SpecContext) {
		// Ginkgo itself does not handle SIGHUP.
		if <-signalled && !ginkgo.CurrentSpecReport().State.Is(types.SpecStateInterrupted) {
			ginkgo.AbortSuite(interrupt.ErrSignal.Error())
		}
	}, ginkgo.NodeTimeout(cleanupLimit))

	return ctx, func() { signalled <- finishSignals() }
}
