package docker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/client"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

// pauseAttempts is how often the engine's pause is tried before SIGSTOP. The cgroup freezer can
// fail temporarily under load, and always fails on an engine without cgroups.
const pauseAttempts = 4

// Pause freezes the node's store, and returns once it is observed to be frozen. The pod's network
// stays up. Pausing a dead store is an error.
func (c *Cluster) Pause(ctx context.Context, n harness.NodeID) error {
	return c.withNodeLock(ctx, "pause", n, func(r *runningCluster, p *pod) error {
		if r.factory.pausesOnlyMainProcess() {
			return p.freezeBySignal(ctx, r.cli)
		}
		err := repeatUntilFrozenIs(ctx, r.cli, p, true, func() error {
			return r.cli.ContainerPause(ctx, p.storeContainer())
		})
		if err == nil || ctx.Err() != nil || errors.Is(err, errDead) {
			return err
		}
		if signalErr := p.freezeBySignal(ctx, r.cli); signalErr != nil {
			return errors.Join(err, signalErr)
		}
		c.opts.Logger.Warn("node frozen by signal, the engine cannot pause", "node", n, "err", err)
		return nil
	})
}

// freezeBySignal freezes the store's main process with SIGSTOP, which from outside the container
// also stops its PID 1. It sends the signal before it checks, because a traced process often seems
// stopped.
func (p *pod) freezeBySignal(ctx context.Context, cli *client.Client) error {
	signal := func() error { return cli.ContainerKill(ctx, p.storeContainer(), "SIGSTOP") }
	p.frozenBySignal.Store(true)
	signalErr := signal()
	if err := repeatUntilFrozenIs(ctx, cli, p, true, signal); err != nil {
		return err
	}
	return signalErr
}

// Resume unfreezes the node's store. It returns once the store is observed to be running or dead.
func (c *Cluster) Resume(ctx context.Context, n harness.NodeID) error {
	return c.withNodeLock(ctx, "resume", n, func(r *runningCluster, p *pod) error {
		thaw := func() error { return p.thaw(ctx, r.cli) }
		signalErr := thaw() // whatever the state is: a SIGSTOP may have yet to take effect
		err := repeatUntilFrozenIs(ctx, r.cli, p, false, thaw)
		if err == nil && p.frozenBySignal.Load() {
			err = signalErr
		}
		if err != nil && !errors.Is(err, errDead) {
			return err
		}
		p.frozenBySignal.Store(false)
		return nil
	})
}

// thaw undoes the engine's pause and SIGSTOP, whichever is active.
func (p *pod) thaw(ctx context.Context, cli *client.Client) error {
	state, err := cli.ContainerInspect(ctx, p.storeContainer())
	if err != nil {
		return err
	}
	if state.State.Paused {
		if err := cli.ContainerUnpause(ctx, p.storeContainer()); err != nil {
			return err
		}
	}
	if p.frozenBySignal.Load() {
		err = cli.ContainerKill(ctx, p.storeContainer(), "SIGCONT")
		p.frozenBySignal.Store(err != nil)
	}
	return err
}

// Paused reports whether the node's store is frozen. A dead one is not.
func (c *Cluster) Paused(ctx context.Context, n harness.NodeID) (bool, error) {
	r, p, err := c.pod(n)
	if err != nil {
		return false, fmt.Errorf("is %s paused: %w", n, err)
	}
	frozen, err := isFrozen(ctx, r.cli, p)
	if errors.Is(err, errDead) {
		return false, nil
	}
	return frozen, wrapError(err, "is %s paused", n)
}

// errDead means that the store's process has ended, so that it can be neither frozen nor
// thawed.
var errDead = errors.New("the store has ended")

// repeatUntilFrozenIs repeats call until the store's frozen state equals want. It goes by the
// observed state only: engines respond differently to pausing a paused container, and a call that
// returned an error may have worked.
func repeatUntilFrozenIs(ctx context.Context, cli *client.Client, p *pod, want bool, call func() error) error {
	var callErr error
	for attempt := range pauseAttempts {
		frozen, err := isFrozen(ctx, cli, p)
		if err != nil {
			return err
		}
		if frozen == want {
			return nil
		}
		callErr = call()
		if frozen, err = isFrozen(ctx, cli, p); err != nil {
			return err
		}
		if frozen == want {
			return nil
		}
		if !ctxtime.Sleep(ctx, time.Duration(25<<attempt)*time.Millisecond) {
			return errors.Join(callErr, ctx.Err())
		}
	}

	if callErr == nil {
		callErr = errors.New("the engine reported success, but the state did not change")
	}
	return callErr
}

// isFrozen reports whether a store is paused. The engine does not track SIGSTOP, so after that
// signal isFrozen inspects the process state.
func isFrozen(ctx context.Context, cli *client.Client, p *pod) (bool, error) {
	state, err := cli.ContainerInspect(ctx, p.storeContainer())
	if err != nil {
		return false, fmt.Errorf("inspect: %w", err)
	}
	if !state.State.Running {
		return false, fmt.Errorf("%w with status %d", errDead, state.State.ExitCode)
	}
	if state.State.Paused || !p.frozenBySignal.Load() {
		return state.State.Paused, nil
	}

	// A traced process may first finish a delayed call.
	for attempt := 0; ; attempt++ {
		stopped, err := stoppedBySignal(ctx, cli, p.storeContainer())
		if stopped || err != nil || attempt == pauseAttempts {
			return stopped, err
		}
		if !ctxtime.Sleep(ctx, time.Duration(25<<attempt)*time.Millisecond) {
			return false, ctx.Err()
		}
	}
}

// stoppedBySignal reports whether the main process of a container is stopped. Signals sent through
// the engine reach only that process. A traced one shows any stop as "t" (ptrace(2)).
func stoppedBySignal(ctx context.Context, cli *client.Client, id string) (bool, error) {
	state, err := cli.ContainerInspect(ctx, id)
	if err != nil {
		return false, fmt.Errorf("inspect: %w", err)
	}

	top, err := cli.ContainerTop(ctx, id, []string{"-o", "pid,stat"})
	if err != nil {
		return false, fmt.Errorf("list processes: %w", err)
	}

	pid, stat := slices.Index(top.Titles, "PID"), slices.Index(top.Titles, "STAT")
	if pid < 0 || stat < 0 {
		return false, fmt.Errorf("list processes: unexpected columns %q", top.Titles)
	}

	main := strconv.Itoa(state.State.Pid)
	return slices.ContainsFunc(top.Processes, func(p []string) bool {
		return len(p) > max(pid, stat) && p[pid] == main && strings.IndexAny(p[stat], "Tt") == 0
	}), nil
}

// wrapError adds context to an error. It returns nil for nil.
func wrapError(err error, format string, args ...any) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf(format+": %w", append(args, err)...)
}
