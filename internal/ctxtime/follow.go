package ctxtime

import (
	"context"
	"sync"
	"time"
)

// Follow returns a child of parent that ends within an interval after outer has ended. It is for
// use in a synctest bubble, where blocking on the channel of an outer context would stop virtual
// time.
func Follow(parent, outer context.Context, interval time.Duration) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(parent)
	var polling sync.WaitGroup
	polling.Go(func() {
		for Sleep(ctx, interval) {
			if outer.Err() != nil {
				cancel(context.Cause(outer))
			}
		}
	})

	return ctx, func() {
		cancel(nil)
		polling.Wait()
	}
}
