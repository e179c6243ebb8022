package ssh

import (
	"context"
	"time"

	"cartwheel/harness"
)

// runHostCommand runs a command of host.sh and returns its output. It fails if the hosts do not
// support that kind of fault.
func (c *Cluster) runHostCommand(ctx context.Context, kind, command string, n harness.NodeID) (out string, err error) {
	err = c.withHost(command, n, func(h *host) error {
		if err := c.Refuses(kind); err != nil {
			return err
		}
		out, err = h.runScript(ctx, command)
		return err
	})
	return out, err
}

// Pause sends SIGSTOP to the store's processes, and returns when all their threads have stopped.
func (c *Cluster) Pause(ctx context.Context, n harness.NodeID) error {
	_, err := c.runHostCommand(ctx, "pause", "pause", n)
	return err
}

// Resume sends SIGCONT to the processes that Pause has stopped.
func (c *Cluster) Resume(ctx context.Context, n harness.NodeID) error {
	_, err := c.runHostCommand(ctx, "pause", "resume", n)
	return err
}

// Paused reports whether all threads of the store are stopped.
func (c *Cluster) Paused(ctx context.Context, n harness.NodeID) (bool, error) {
	state, err := c.runHostCommand(ctx, "pause", "state", n)
	return state == "paused", err
}

// Kill sends SIGKILL to the store's processes, and then runs its stop command.
func (c *Cluster) Kill(ctx context.Context, n harness.NodeID) error {
	_, err := c.runHostCommand(ctx, "kill", "kill", n)
	return err
}

// Terminate runs the stop command, or else sends SIGTERM. It kills the store after 15 s, because a
// graceful shutdown may wait for unreachable peers.
func (c *Cluster) Terminate(ctx context.Context, n harness.NodeID) error {
	_, err := c.runHostCommand(ctx, "kill", "terminate", n)
	return err
}

// Restart runs the start command, and returns when the store has been running for a second.
func (c *Cluster) Restart(ctx context.Context, n harness.NodeID) error {
	if _, err := c.runHostCommand(ctx, "kill", "start", n); err != nil {
		return err
	}
	return c.withHost("restart", n, func(h *host) error {
		if h.clock.Skewed() {
			_, _ = h.clock.Offset(ctx) // reapplies the skew; the nemesis detects a failure later
		}
		_, err := h.runScript(ctx, "stays", "1")
		return err
	})
}

// Alive reports whether the store has a process, paused or not.
func (c *Cluster) Alive(ctx context.Context, n harness.NodeID) (bool, error) {
	state, err := c.runHostCommand(ctx, "pause", "state", n)
	return err == nil && state != "dead", err
}

// Skew skews the wall clock of the store's processes. The host's clock stays as it is.
func (c *Cluster) Skew(ctx context.Context, n harness.NodeID, s harness.Skew) error {
	return c.withHost("skew the clock of", n, func(h *host) error {
		if err := c.Refuses("clock"); err != nil {
			return err
		}
		return h.clock.Skew(ctx, s)
	})
}

// Offset verifies the vDSO patch in the store's processes, and returns how far their clock is
// ahead of the host's.
func (c *Cluster) Offset(ctx context.Context, n harness.NodeID) (offset time.Duration, err error) {
	err = c.withHost("read the clock of", n, func(h *host) error {
		offset, err = h.clock.Offset(ctx)
		return err
	})
	return offset, err
}
