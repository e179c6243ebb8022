package k8s

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/k8s/kube"
)

//go:embed process.sh
var processScript string

// A process identifies the store's main process by its pid and start time. The zero value is a
// dead process.
type process struct {
	pid, tick string
	container string // id of the container, if the store has one to itself
}

func parseProcess(said, container string) process {
	pid, tick, _ := strings.Cut(said, " ")
	return process{pid, tick, container}
}

// States of a process.
const (
	running = "running"
	paused  = "paused"
	dead    = "dead"
)

// signalLimit is how long a process may take to react to a signal.
const signalLimit = 15 * time.Second

var errFrozen = errors.New("it is paused, and cannot handle SIGTERM")

// state reads the process's state from the kernel, not from Kubernetes. As for all methods of
// node, the caller holds busy.
func (n *node) state(ctx context.Context) (string, error) {
	if n.process.pid == "" {
		return dead, nil
	}
	return n.shell().Script(ctx, processScript, "state", n.process.pid, n.process.tick)
}

// signal sends a signal, and waits until the process is in one of the states.
func (n *node) signal(ctx context.Context, signal string, states ...string) error {
	p := n.process
	if signal == "TERM" {
		p.container = "" // the main process shuts its children down itself
	}
	ctx, cancel := context.WithTimeout(ctx, signalLimit)
	defer cancel()
	_, err := n.shell().Script(ctx, processScript, "signal", p.pid, p.tick, signal, p.container)
	if err != nil {
		return err
	}
	return n.await(ctx, states...)
}

func (n *node) await(ctx context.Context, states ...string) error {
	err := kube.Await(ctx, func() (bool, error) {
		state, err := n.state(ctx)
		return slices.Contains(states, state), err
	})
	if err != nil {
		return fmt.Errorf("wait until it is %s: %w", states[0], err)
	}
	return nil
}

// refuseIf returns why if the process is in one of the states.
func (n *node) refuseIf(ctx context.Context, why error, states ...string) error {
	state, err := n.state(ctx)
	if slices.Contains(states, state) {
		return why
	}
	return err
}

// Pause stops the store's processes by SIGSTOP.
func (c *cluster) Pause(ctx context.Context, id harness.NodeID) error {
	return c.on(ctx, "pause", id, func(n *node) error {
		if err := n.refuseIf(ctx, errors.New("it is dead"), dead); err != nil {
			return err
		}
		return n.signal(ctx, "STOP", paused)
	})
}

// Resume sends SIGCONT to the store's processes.
func (c *cluster) Resume(ctx context.Context, id harness.NodeID) error {
	return c.on(ctx, "resume", id, func(n *node) error {
		return n.signal(ctx, "CONT", running, dead)
	})
}

// Paused reports whether all threads of the main process are stopped.
func (c *cluster) Paused(ctx context.Context, id harness.NodeID) (bool, error) {
	return c.is(ctx, id, paused)
}

// Alive reports whether the main process has a thread left.
func (c *cluster) Alive(ctx context.Context, id harness.NodeID) (bool, error) {
	return c.is(ctx, id, running, paused)
}

func (c *cluster) is(ctx context.Context, id harness.NodeID, states ...string) (bool, error) {
	var state string
	err := c.on(ctx, "check", id, func(n *node) (err error) {
		state, err = n.state(ctx)
		return err
	})
	return slices.Contains(states, state), err
}
