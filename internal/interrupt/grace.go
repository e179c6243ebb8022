package interrupt

import (
	"context"
	"errors"
	"time"

	"cartwheel/internal/ctxtime"
)

// How long a run may go on collecting logs, or checking, after it was cancelled.
const (
	// graceAfterInterrupt applies to signals and deadlines, because time is short.
	graceAfterInterrupt = 2 * time.Second
	// graceAfterEarlyEnd applies if the caller has given a cause, such as a hunt that has seen a
	// failure. Such a caller still needs the verdict.
	graceAfterEarlyEnd = 10 * time.Second
)

// WithGracePeriod returns a context that ends some time after ctx has ended.
func WithGracePeriod(ctx context.Context) (context.Context, context.CancelFunc) {
	later, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		grace := graceAfterEarlyEnd
		if cause := context.Cause(ctx); errors.Is(cause, context.Canceled) || errors.Is(cause, ErrDeadline) {
			grace = graceAfterInterrupt
		}
		ctxtime.Sleep(later, grace)
		cancel(context.Cause(ctx))
	})
	return later, func() {
		stop()
		cancel(nil)
	}
}
