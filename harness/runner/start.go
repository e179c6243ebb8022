package runner

import (
	"context"
	"errors"
	"fmt"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

// A startingRun is a run before its load.
type startingRun struct{ *run }

// prepare gets a cluster that has been started ready for the load.
func (r startingRun) prepare(ctx context.Context) error {
	if err := r.startMonitor(ctx); err != nil {
		return err
	}
	if err := r.ready(ctx); err != nil {
		return err
	}
	if r.o.Inspect != nil {
		if err := r.o.Inspect(ctx, r.o.Cluster); err != nil {
			return err
		}
	}
	r.fill(ctx)
	return nil
}

// ready waits until every node serves requests, and is prepared for the load.
func (r startingRun) ready(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, r.o.StartLimit)
	defer cancel()
	err := r.retryOnNodes(ctx, r.o.Target.Ready)
	if p, able := r.o.Target.(harness.Preparer); able && err == nil {
		return r.retryOnNodes(ctx, p.Prepare)
	}
	return err
}

// retryOnNodes retries a step on each node until it succeeds there.
func (r startingRun) retryOnNodes(ctx context.Context,
	step func(context.Context, harness.Cluster, harness.NodeID) error,
) error {
	for _, n := range r.nodes {
		for last := error(nil); ; {
			attempt, cancel := context.WithTimeout(ctx, r.o.ReadyLimit)
			err := step(attempt, r.o.Cluster, n)
			cancel()
			if err == nil {
				break
			}
			if errors.Is(err, harness.ErrValueSize) {
				return err
			}
			if last == nil || ctx.Err() == nil || !errors.Is(err, ctx.Err()) {
				last = err // keep the previous error if this one is only the timeout
			}
			if !ctxtime.Sleep(ctx, 50*time.Millisecond) {
				return fmt.Errorf("wait for %s to serve: %w", n, last)
			}
		}
	}
	return nil
}
