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

// A processIdentity identifies the store's main process by its pid and start time. The zero value
// is a dead process.
type processIdentity struct {
	pid, startTime string
	container      string // id of the container, if the store has one to itself
}

func parseProcess(output, container string) processIdentity {
	pid, tick, _ := strings.Cut(output, " ")
	return processIdentity{pid, tick, container}
}

// States of a process.
const (
	stateRunning = "running"
	statePaused  = "paused"
	stateDead    = "dead"
)

// signalTimeout is how long a process may take to react to a signal.
const signalTimeout = 15 * time.Second

var errFrozen = errors.New("it is paused, and cannot handle SIGTERM")

// processState reads the process's state from the kernel, not from Kubernetes. As for all methods
// of node, the caller holds busy.
func (n *node) processState(ctx context.Context) (string, error) {
	if n.process.pid == "" {
		return stateDead, nil
	}
	return n.shell().Script(ctx, processScript, "state", n.process.pid, n.process.startTime)
}

// signalAndWait sends a signal, and waits until the process is in one of the states.
func (n *node) signalAndWait(ctx context.Context, signal string, states ...string) error {
	p := n.process
	if signal == "TERM" {
		p.container = "" // the main process shuts its children down itself
	}
	ctx, cancel := context.WithTimeout(ctx, signalTimeout)
	defer cancel()
	_, err := n.shell().Script(ctx, processScript, "signal", p.pid, p.startTime, signal, p.container)
	if err != nil {
		return err
	}
	return n.awaitState(ctx, states...)
}

func (n *node) awaitState(ctx context.Context, states ...string) error {
	err := kube.Await(ctx, func() (bool, error) {
		state, err := n.processState(ctx)
		return slices.Contains(states, state), err
	})
	if err != nil {
		return fmt.Errorf("wait until it is %s: %w", states[0], err)
	}
	return nil
}

// failIfInState returns refusalErr if the process is in one of the states.
func (n *node) failIfInState(ctx context.Context, refusalErr error, states ...string) error {
	state, err := n.processState(ctx)
	if slices.Contains(states, state) {
		return refusalErr
	}
	return err
}

// Pause stops the store's processes by SIGSTOP.
func (c *baseCluster) Pause(ctx context.Context, id harness.NodeID) error {
	return c.withNodeLock(ctx, "pause", id, func(n *node) error {
		if err := n.failIfInState(ctx, errors.New("it is dead"), stateDead); err != nil {
			return err
		}
		return n.signalAndWait(ctx, "STOP", statePaused)
	})
}

// Resume sends SIGCONT to the store's processes.
func (c *baseCluster) Resume(ctx context.Context, id harness.NodeID) error {
	return c.withNodeLock(ctx, "resume", id, func(n *node) error {
		return n.signalAndWait(ctx, "CONT", stateRunning, stateDead)
	})
}

// Paused reports whether all threads of the main process are stopped.
func (c *baseCluster) Paused(ctx context.Context, id harness.NodeID) (bool, error) {
	return c.isInState(ctx, id, statePaused)
}

// Alive reports whether the main process has a thread left.
func (c *baseCluster) Alive(ctx context.Context, id harness.NodeID) (bool, error) {
	return c.isInState(ctx, id, stateRunning, statePaused)
}

func (c *baseCluster) isInState(ctx context.Context, id harness.NodeID, states ...string) (bool, error) {
	var state string
	err := c.withNodeLock(ctx, "check", id, func(n *node) (err error) {
		state, err = n.processState(ctx)
		return err
	})
	return slices.Contains(states, state), err
}
