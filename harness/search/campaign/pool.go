package campaign

import (
	"context"
	"iter"
	"runtime"
	"sync"
	"time"
)

// A Pool runs tests and passes their results to done, one at a time and in any order. It starts no
// more tests once done has returned false, and returns when none is running.
type Pool[T, R any] func(ctx context.Context, tests iter.Seq[T], done func(R) bool) error

// FixedPool returns a pool that runs n tests at a time; if n is not positive, one for each core.
// The first error of run cancels the other tests, and the pool returns it.
func FixedPool[T, R any](n int, run func(context.Context, T) (R, error)) Pool[T, R] {
	return MultiResultPool(n, func(ctx context.Context, test T, report func(R)) error {
		r, err := run(ctx, test)
		if err == nil {
			report(r)
		}
		return err
	})
}

// MultiResultPool is [FixedPool] for tests that consist of several runs, and report a result for
// each.
func MultiResultPool[T, R any](n int, run func(ctx context.Context, test T, report func(R)) error) Pool[T, R] {
	if n <= 0 {
		n = runtime.GOMAXPROCS(0)
	}
	return ElasticPool(func(running int) bool { return running < n }, run)
}

// capacityPollInterval is how often a full pool asks whether it has room again.
const capacityPollInterval = time.Second

// ElasticPool is like [MultiResultPool], but the number of workers may change. The next test starts
// if no test is running, or if room returns true for the number of running tests.
func ElasticPool[T, R any](
	room func(running int) bool, run func(ctx context.Context, test T, report func(R)) error,
) Pool[T, R] {
	return func(ctx context.Context, tests iter.Seq[T], done func(R) bool) error {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)

		var workers sync.WaitGroup
		results, ended := make(chan R), make(chan error)
		running, more := 0, true
		again := time.NewTicker(capacityPollInterval)
		defer again.Stop()

		waitUntil := func(enough func(running int) bool) {
			for running > 0 && !enough(running) {
				select {
				case <-again.C:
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
			waitUntil(room)
		}

		waitUntil(func(int) bool { return false })
		workers.Wait()
		return context.Cause(ctx)
	}
}
