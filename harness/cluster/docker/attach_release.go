package docker

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/client"

	"cartwheel/internal/ctxtime"
	"cartwheel/nemesis/inject"
)

// restoreAttachedNodes restores the nodes that the inventory's sidecars are attached to, and
// removes the sidecars. A failure at one node does not stop the others.
func (v inventory) restoreAttachedNodes(
	ctx context.Context, cli *client.Client, runs map[string]bool, done *Cleaned,
) error {
	var sidecars []engineObject
	for _, o := range v.containers {
		if o.isSidecar() {
			sidecars, runs[o.run] = append(sidecars, o), true
		}
	}

	var released atomic.Int64
	err := forEachConcurrently(sidecars, func(o engineObject) error {
		err := restoreAttachedNode(ctx, cli, o)
		if err == nil {
			err = retryBriefly(ctx, func() error {
				force := container.RemoveOptions{Force: true}
				return ignoreNotFound(0, cli.ContainerRemove(ctx, o.id, force))
			})
		}
		if err == nil && o.role != roleClock { // count each node once, by its network sidecar
			released.Add(1)
		}
		return err
	})

	done.Released += int(released.Load())
	return err
}

const (
	restoreRoundsMax = 6 // how often release inspects a node
	restoreStartsMax = 2 // attempts to start a node that keeps exiting
	// stableUptimeMin is how long a node must keep running for its start to count.
	stableUptimeMin = 2 * time.Second
)

// errNotRestored means that a user's container is down, or may still have a fault.
var errNotRestored = errors.New("was not restored")

// restoreAttachedNode leaves a node as its sidecar found it: running, not paused, and without our
// rules. The sidecar marks the node as needing clean-up, so the caller removes it only after
// success.
func restoreAttachedNode(ctx context.Context, cli *client.Client, sidecar engineObject) error {
	var restoreErr error
	var started userContainer // the node just after we last started it
	name, cleared, starts := sidecar.userContainerID, false, 0
	for round := range restoreRoundsMax {
		now, err := inspectContainer(ctx, cli, sidecar.userContainerID)
		if errdefs.IsNotFound(err) {
			return nil // somebody has removed it
		}

		changed, wait := false, time.Duration(20<<round)*time.Millisecond
		if err == nil {
			name = now.name
			exited := !isAlive(now) || started.startedAt != "" && started.startedAt != now.startedAt
			if exited && starts == restoreStartsMax {
				// it may share a namespace that still exists
				_ = removeFilterChains(ctx, cli, sidecar.id, now)
				return fmt.Errorf("%s %w: it exits when it is started; see 'docker logs %[1]s', "+
					"then run 'docker start %[1]s && cartwheel clean'", name, errNotRestored)
			}
			if changed, err = startOrUnpause(ctx, cli, now); exited {
				changed, wait, starts = true, stableUptimeMin, starts+1
				started, _ = inspectContainer(ctx, cli, sidecar.userContainerID) // the next round reports an error
			}
		}

		// A request of a killed run may still take effect, so check once more at the end.
		if err == nil && !changed && cleared {
			return nil
		}
		if err == nil && !changed {
			err = removeFilterChains(ctx, cli, sidecar.id, now)
			cleared = err == nil
		}

		restoreErr = err
		if starts == restoreStartsMax && err != nil && !isAlive(started) {
			break // the engine's error says why it cannot start
		}
		if !ctxtime.Sleep(ctx, wait) {
			restoreErr = errors.Join(restoreErr, ctx.Err())
			break
		}
	}

	if restoreErr == nil {
		restoreErr = errors.New("it does not keep running")
	}
	return fmt.Errorf("%s %w: %w; run 'cartwheel clean' to try again, or 'docker restart %[1]s'",
		name, errNotRestored, restoreErr)
}

// startOrUnpause starts or unpauses a container, and reports whether that was needed. It sends no
// needless signal: the engine treats one as a manual stop, which disables the restart policy until
// the next start.
func startOrUnpause(ctx context.Context, cli *client.Client, c userContainer) (bool, error) {
	switch c.state {
	case "running":
		stopped, err := stoppedBySignal(ctx, cli, c.id)
		if err != nil || !stopped {
			return false, err
		}
		return true, cli.ContainerKill(ctx, c.id, "SIGCONT")
	case "paused":
		return true, cli.ContainerUnpause(ctx, c.id)
	case "restarting": // its restart policy is starting it
		return true, nil
	}
	return true, startContainer(ctx, cli, c.id)
}

// removeFilterChains removes our chains from a container's network. It starts the sidecar if
// needed.
func removeFilterChains(ctx context.Context, cli *client.Client, sidecar string, c userContainer) error {
	if c.startedAt == "" {
		return nil // it has no network
	}

	state, err := cli.ContainerInspect(ctx, sidecar)
	if errdefs.IsNotFound(err) {
		return nil // another process has cleaned up
	}
	if err == nil && state.Config.Labels[labelRole] == roleClock {
		return resetClock(ctx, cli, sidecar)
	}
	if err == nil && !state.State.Running {
		err = startContainer(ctx, cli, sidecar)
	}
	if err == nil {
		_, err = execInContainer(ctx, cli, sidecar, "", "bash", "-c", inject.RemoveRulesScript())
	}
	return err
}
