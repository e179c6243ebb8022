package runner

import (
	"context"
	"errors"
	"time"

	"cartwheel/internal/ctxtime"
)

// How long a run may go on collecting logs, or checking, after it was cancelled.
const (
	// afterInterrupt applies to Ctrl-C, because the user is waiting.
	afterInterrupt = 2 * time.Second
	// afterEarlyEnd applies if the caller has given a cause, such as a hunt that has seen a
	// failure. Such a caller still needs the verdict.
	afterEarlyEnd = 10 * time.Second
)

// withGrace returns a context that ends some time after ctx has ended.
func withGrace(ctx context.Context) (context.Context, context.CancelFunc) {
	later, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		grace := afterEarlyEnd
		if errors.Is(context.Cause(ctx), context.Canceled) {
			grace = afterInterrupt
		}
		ctxtime.Sleep(later, grace)
		cancel(context.Cause(ctx))
	})
	return later, func() {
		stop()
		cancel(nil)
	}
}
