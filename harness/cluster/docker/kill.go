package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/docker/docker/client"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

// Timeouts for a store to exit. A graceful shutdown takes a few seconds at most.
const (
	killTimeout = 20 * time.Second
	termTimeout = 15 * time.Second
	// stopSignalResendAfter is the time after which the stop signal is sent again. A container's
	// PID 1 ignores signals until it has installed a handler, for example just after it starts.
	stopSignalResendAfter = 5 * time.Second
)

// Kill sends SIGKILL to the node's store, even if it is paused, and returns once the engine
// reports that it has exited. The pod keeps its volume, address, published port and firewall
// rules. Killing a dead node is not an error.
func (c *Cluster) Kill(ctx context.Context, n harness.NodeID) error {
	return c.withNodeLock(ctx, "kill", n, func(r *runningCluster, p *pod) error {
		status, err := p.kill(ctx, r.cli)
		if err == nil {
			c.opts.Logger.Info("node killed", "node", n, "status", status)
		}
		return err
	})
}

func (p *pod) kill(ctx context.Context, cli *client.Client) (status int, err error) {
	return p.repeatUntilExited(ctx, cli, killTimeout, func(paused bool) error {
		err := cli.ContainerKill(ctx, p.storeContainer(), "SIGKILL")
		if err != nil && paused { // engines differ in whether they kill what is paused
			err = errors.Join(err, p.thaw(ctx, cli))
		}
		return err
	})
}

// Terminate sends SIGTERM to the node's store and returns once the engine reports that it has
// exited. It returns an error if the store is paused, or is still running after 15 s; the store is
// then left running. Terminating a dead node is not an error.
func (c *Cluster) Terminate(ctx context.Context, n harness.NodeID) error {
	return c.withNodeLock(ctx, "terminate", n, func(r *runningCluster, p *pod) error {
		status, err := p.terminate(ctx, r.cli, termTimeout)
		if err == nil {
			c.opts.Logger.Info("node terminated", "node", n, "status", status)
		}
		return err
	})
}

func (p *pod) terminate(ctx context.Context, cli *client.Client, timeout time.Duration) (status int, err error) {
	if frozen, err := isFrozen(ctx, cli, p); err == nil && frozen {
		return 0, errors.New("it is paused: resume it first")
	}

	var asked time.Time
	return p.repeatUntilExited(ctx, cli, timeout, func(bool) error {
		if time.Since(asked) < stopSignalResendAfter {
			return nil // some stores treat a second signal as a forced exit
		}
		err := cli.ContainerKill(ctx, p.storeContainer(), cmp.Or(p.stopSignal, "SIGTERM"))
		if err == nil {
			asked = time.Now()
		}
		return err
	})
}

// Restart starts the node's store again in its pod, and returns once it listens or after
// listenTimeout. It first restores the pod's host container and rules if they were lost. Restarting
// a running node is not an error. If the store exits at once, the error includes its last output.
func (c *Cluster) Restart(ctx context.Context, n harness.NodeID) error {
	return c.withNodeLock(ctx, "restart", n, func(r *runningCluster, p *pod) error {
		state, err := r.cli.ContainerInspect(ctx, p.storeContainer())
		if err != nil {
			return fmt.Errorf("inspect: %w", err)
		}
		if state.State.Running {
			return nil
		}
		if err := c.restoreHostAndRules(ctx, r, n, p); err != nil {
			return err
		}

		p.frozenBySignal.Store(false)
		if err := r.factory.startContainer(ctx, p.storeContainer()); err != nil {
			return err
		}

		c.reapplySkew(ctx, r, n, p)
		c.opts.Logger.Info("node restarted", "node", n)
		if err := r.factory.awaitListening(ctx, p); err != nil {
			return err
		}
		return r.applyDiskFault(ctx, n, p) // reapply an active disk fault
	})
}

// restoreHostAndRules restarts the pod's host container if that has exited, and restores lost
// rules. The exit of a store alone removes no rules.
func (c *Cluster) restoreHostAndRules(ctx context.Context, r *runningCluster, n harness.NodeID, p *pod) error {
	host, err := r.cli.ContainerInspect(ctx, p.host)
	if err != nil {
		return fmt.Errorf("inspect host container: %w", err)
	}

	if !host.State.Running {
		if err := r.factory.startContainer(ctx, p.host); err != nil {
			return fmt.Errorf("host container: %w", err)
		}
		if err := r.factory.recordEndpoints(ctx, p); err != nil {
			return err
		}
		if err := r.factory.restartCapture(ctx, p); err != nil {
			return err
		}
	}
	return errors.Join(r.factory.checkDiskAttached(ctx, n), c.links.Restore(ctx, n))
}

// Alive reports whether the node's store has a process, paused or not.
func (c *Cluster) Alive(ctx context.Context, n harness.NodeID) (bool, error) {
	r, p, err := c.pod(n)
	if err != nil {
		return false, fmt.Errorf("is %s alive: %w", n, err)
	}
	state, err := r.cli.ContainerInspect(ctx, p.storeContainer())
	if err != nil {
		return false, fmt.Errorf("is %s alive: inspect: %w", n, err)
	}
	return state.State.Running, nil
}

// withNodeLock calls change while it holds the node's lock, and adds what and the node to its
// error.
func (c *Cluster) withNodeLock(
	ctx context.Context, what string, n harness.NodeID, change func(*runningCluster, *pod) error,
) error {
	r, p, err := c.pod(n)
	if err == nil {
		if err = lock(ctx, p.busy); err == nil {
			defer unlock(p.busy)
			err = change(r, p)
		}
	}
	return wrapError(err, "%s %s", what, n)
}

// errStillRuns means that a store was asked to end and has not.
var errStillRuns = errors.New("it still runs")

// repeatUntilExited repeats call until the store has exited, and returns its exit status. It goes
// by the observed state only, since the engine rejects a signal for a store that has just exited.
func (p *pod) repeatUntilExited(
	ctx context.Context, cli *client.Client, limit time.Duration, call func(paused bool) error,
) (status int, err error) {
	var callErr error
	wait := 5 * time.Millisecond
	for begun := time.Now(); time.Since(begun) < limit; wait = min(2*wait, 100*time.Millisecond) {
		state, err := cli.ContainerInspect(ctx, p.storeContainer())
		if err != nil {
			return 0, fmt.Errorf("inspect: %w", err)
		}
		if !state.State.Running {
			p.frozenBySignal.Store(false) // a pause ends with the process
			return state.State.ExitCode, nil
		}
		callErr = call(state.State.Paused)
		if !ctxtime.Sleep(ctx, wait) {
			return 0, errors.Join(callErr, ctx.Err())
		}
	}
	return 0, errors.Join(fmt.Errorf("%w after %s", errStillRuns, limit), callErr)
}
