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

	"cartwheel/internal/fault/inject"
)

// release restores the nodes that the inventory's sidecars are attached to, and removes the
// sidecars. A failure at one node does not stop the others.
func (v inventory) release(
	ctx context.Context, cli *client.Client, runs map[string]bool, done *Cleaned,
) error {
	var sidecars []object
	for _, o := range v.containers {
		if o.sidecar() {
			sidecars, runs[o.run] = append(sidecars, o), true
		}
	}
	var released atomic.Int64
	err := each(sidecars, func(o object) error {
		err := release(ctx, cli, o)
		if err == nil {
			err = insist(ctx, func() error {
				force := container.RemoveOptions{Force: true}
				return removed(0, cli.ContainerRemove(ctx, o.id, force))
			})
		}
		if err == nil && o.role != roleClock { // its node has another sidecar, which counts
			released.Add(1)
		}
		return err
	})
	done.Released += int(released.Load())
	return err
}

// releaseRounds limits the checks of a node, so that a store which exits at once is not restarted
// forever.
const releaseRounds = 6

// release leaves a node as it was found when its sidecar came: running, not frozen, without rules
// of ours. The sidecar is the mark that there is something to do, so it goes afterwards, and it
// may have ended meanwhile.
func release(ctx context.Context, cli *client.Client, sidecar object) error {
	var failed error
	name, cleared := sidecar.attached, false
	for round := range releaseRounds {
		now, err := look(ctx, cli, sidecar.attached)
		if errdefs.IsNotFound(err) {
			return nil // somebody has removed it
		}
		changed := false
		if err == nil {
			name = now.name
			changed, err = revive(ctx, cli, now)
		}
		// What was asked for by a process before it was killed may still come: hence a last look
		// after all is done.
		if err == nil && !changed && cleared {
			return nil
		}
		if err == nil && !changed {
			err = removeRules(ctx, cli, sidecar.id, now)
			cleared = err == nil
		}
		failed = err
		if err := pause(ctx, time.Duration(20<<round)*time.Millisecond); err != nil {
			failed = errors.Join(failed, err)
			break
		}
	}
	if failed == nil {
		failed = fmt.Errorf("it does not go on running: see docker logs %s", name)
	}
	return fmt.Errorf("set %s right, to which a run was attached: %w", name, failed)
}

// revive starts or unpauses a guest, and reports whether that was needed. It sends no needless
// signal: the engine treats one as a manual stop, which disables the restart policy until the next
// start.
func revive(ctx context.Context, cli *client.Client, g guest) (bool, error) {
	switch g.state {
	case "running":
		stopped, err := stoppedBySignal(ctx, cli, g.id)
		if err != nil || !stopped {
			return false, err
		}
		return true, cli.ContainerKill(ctx, g.id, "SIGCONT")
	case "paused":
		return true, cli.ContainerUnpause(ctx, g.id)
	case "restarting": // by its own policy
		return true, nil
	}
	return true, run(ctx, cli, g.id)
}

// removeRules removes our chains from a guest's network. It starts the sidecar if needed.
func removeRules(ctx context.Context, cli *client.Client, sidecar string, g guest) error {
	if g.since == "" {
		return nil // it has no network
	}
	state, err := cli.ContainerInspect(ctx, sidecar)
	if errdefs.IsNotFound(err) {
		return nil // somebody else has cleaned
	}
	if err == nil && state.Config.Labels[labelRole] == roleClock {
		return resetClock(ctx, cli, sidecar)
	}
	if err == nil && !state.State.Running {
		err = run(ctx, cli, sidecar)
	}
	if err == nil {
		_, err = execute(ctx, cli, sidecar, "", "bash", "-c", inject.RemoveRulesScript())
	}
	return err
}
