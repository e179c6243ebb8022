package runner

import (
	"context"
	"errors"
	"fmt"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

// A startPhase is a run before its load.
type startPhase struct{ *runState }

// prepareCluster gets a cluster that has been started ready for the load.
func (r startPhase) prepareCluster(ctx context.Context) error {
	if err := r.startMonitor(ctx); err != nil {
		return err
	}
	if err := r.awaitReady(ctx); err != nil {
		return err
	}
	if r.opts.Inspect != nil {
		if err := r.opts.Inspect(ctx, r.opts.Cluster); err != nil {
			return err
		}
	}
	r.writeFillerKeys(ctx)
	return nil
}

// awaitReady waits until every node serves requests, and is prepared for the load.
func (r startPhase) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, r.opts.StartLimit)
	defer cancel()
	err := r.retryOnNodes(ctx, r.opts.Target.Ready)
	if p, able := r.opts.Target.(harness.Preparer); able && err == nil {
		return r.retryOnNodes(ctx, p.Prepare)
	}
	return err
}

// retryOnNodes retries a step on each node until it succeeds there.
func (r startPhase) retryOnNodes(
	ctx context.Context, step func(context.Context, harness.Cluster, harness.NodeID) error,
) error {
	for _, n := range r.nodes {
		for lastErr := error(nil); ; {
			attempt, cancel := context.WithTimeout(ctx, r.opts.ReadyLimit)
			err := step(attempt, r.opts.Cluster, n)
			cancel()
			if err == nil {
				break
			}
			if errors.Is(err, harness.ErrValueSize) {
				return err
			}
			if lastErr == nil || ctx.Err() == nil || !errors.Is(err, ctx.Err()) {
				lastErr = err // keep the previous error if this one is only the timeout
			}
			if !ctxtime.Sleep(ctx, 50*time.Millisecond) {
				return fmt.Errorf("wait for %s to serve: %w", n, lastErr)
			}
		}
	}
	return nil
}
