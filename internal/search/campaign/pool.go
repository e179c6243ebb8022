package campaign

import (
	"context"
	"iter"
	"runtime"
	"sync"
)

// A Pool runs tests and passes their results to done, one at a time and in any order. It starts no
// more tests once done has returned false, and returns when none is running.
type Pool[T, R any] func(ctx context.Context, tests iter.Seq[T], done func(R) bool) error

// Workers returns a pool that runs n tests at a time; if n is not positive, one for each core. The
// first error of run cancels the other tests, and the pool returns it.
func Workers[T, R any](n int, run func(context.Context, T) (R, error)) Pool[T, R] {
	return Series(n, func(ctx context.Context, test T, report func(R)) error {
		r, err := run(ctx, test)
		if err == nil {
			report(r)
		}
		return err
	})
}

// Series is [Workers] for tests that consist of several runs, and report a result for each.
func Series[T, R any](n int, run func(ctx context.Context, test T, report func(R)) error,
) Pool[T, R] {
	if n <= 0 {
		n = runtime.GOMAXPROCS(0)
	}
	return func(ctx context.Context, tests iter.Seq[T], done func(R) bool) error {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		var workers sync.WaitGroup
		results, ended := make(chan R), make(chan error)
		running, more := 0, true
		waitUntil := func(atMost int) {
			for running > atMost {
				select {
				case r := <-results:
					more = done(r) && more
				case err := <-ended:
					if running--; err != nil {
						cancel(err)
					}
				}
			}
		}
		for test := range tests {
			if !more || ctx.Err() != nil {
				break
			}
			running++
			workers.Go(func() { ended <- run(ctx, test, func(r R) { results <- r }) })
			waitUntil(n - 1)
		}
		waitUntil(0)
		workers.Wait()
		return context.Cause(ctx)
	}
}
