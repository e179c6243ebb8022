package docker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/container"

	"cartwheel/harness"
	"cartwheel/nemesis/inject"
)

// Kill ends the node's container with SIGKILL, and its network with it. The engine treats that as a
// manual stop, so no restart policy applies until we start the container again.
func (c *attachedCluster) Kill(ctx context.Context, n harness.NodeID) error {
	return c.stopNodeAndEnsureRules(ctx, n, c.Cluster.Kill)
}

// Terminate sends the stop signal of the container's image, or SIGTERM. Another signal might mean
// something else to the store, and would leave the restart policy enabled.
func (c *attachedCluster) Terminate(ctx context.Context, n harness.NodeID) error {
	return c.stopNodeAndEnsureRules(ctx, n, func(ctx context.Context, n harness.NodeID) error {
		return terminateOrKill(ctx, c.Cluster, n)
	})
}

func (c *attachedCluster) stopNodeAndEnsureRules(
	ctx context.Context, n harness.NodeID, stop func(context.Context, harness.NodeID) error,
) error {
	if err := c.Refuses("kill"); err != nil {
		return fmt.Errorf("end %s: %w", n, err)
	}
	if err := stop(ctx, n); err != nil {
		return err
	}
	_, err := c.locateAndEnsureRules(ctx, []harness.NodeID{n})
	return err
}

// Restart starts the node's container again. If a network fault is active, the container is paused
// until its new network has the rules.
func (c *attachedCluster) Restart(ctx context.Context, n harness.NodeID) error {
	return c.withNodeLock(ctx, "restart", n, func(r *runningCluster, p *pod) error {
		now, err := inspectContainer(ctx, r.cli, p.storeContainer())
		if err != nil {
			return err
		}
		if isAlive(now) {
			_, err := c.syncSidecarNamespace(ctx, r, n, p)
			return err
		}

		p.frozenBySignal.Store(false)
		if err := r.factory.startContainer(ctx, p.storeContainer()); err != nil {
			return err
		}
		if active, err := c.links.Active(ctx); err != nil {
			return err
		} else if active || c.clocks.isSkewed(n) {
			// If the engine cannot pause, the node runs without the rules for a moment.
			_ = r.cli.ContainerPause(ctx, p.storeContainer())
		}

		_, err = c.syncSidecarNamespace(ctx, r, n, p)
		c.reapplySkew(ctx, r, n, p)
		if err := errors.Join(err, p.thaw(ctx, r.cli)); err != nil {
			return err
		}

		c.opts.Logger.Info("node restarted", "node", n, "address", p.IP())
		if err := r.factory.awaitListening(ctx, p); err != nil {
			return err
		}
		return r.applyDiskFault(ctx, n, p)
	})
}

func isAlive(c userContainer) bool { return c.state == "running" || c.state == "paused" }

// locateAndEnsureRules returns the locations of the nodes that have a network namespace, and makes
// sure that their rules are installed. A node may have restarted on its own, for example by its
// restart policy.
func (c *attachedCluster) locateAndEnsureRules(
	ctx context.Context, nodes []harness.NodeID,
) (map[harness.NodeID]*inject.Location, error) {
	r, err := c.runningState()
	if err != nil {
		return nil, err
	}

	locations := make([]*inject.Location, len(nodes))
	err = forEachConcurrently(nodes, func(n harness.NodeID) error {
		p := r.pod(n)
		now, err := inspectContainer(ctx, r.cli, p.storeContainer())
		if err != nil {
			return err
		}
		if at := p.Location.Load(); now.startedAt == at.NamespaceCreatedAt && now.startedAt != "" {
			locations[slices.Index(nodes, n)] = at
			return nil
		}
		if err := lock(ctx, p.busy); err != nil {
			return err
		}
		defer unlock(p.busy)
		locations[slices.Index(nodes, n)], err = c.syncSidecarNamespace(ctx, r, n, p)
		return err
	})

	all := map[harness.NodeID]*inject.Location{}
	for i, n := range nodes {
		if locations[i] != nil {
			all[n] = locations[i]
		}
	}
	return all, err
}

// syncSidecarNamespace moves a node's sidecar to the node's current network namespace, and returns
// that location, or nil if the node has no network. The caller holds p.busy.
func (c *attachedCluster) syncSidecarNamespace(
	ctx context.Context, r *runningCluster, n harness.NodeID, p *pod,
) (*inject.Location, error) {
	now, err := inspectContainer(ctx, r.cli, p.storeContainer())
	if err != nil {
		return nil, err
	}

	at := p.Location.Load()
	if now.startedAt != "" && now.startedAt == at.NamespaceCreatedAt {
		return at, nil
	}
	if now.startedAt == "" {
		return nil, c.links.MarkNamespaceLost(ctx, n)
	}

	local, err := inspectLocalNetwork(ctx, r.cli)
	if err != nil {
		return nil, err
	}

	moved := c.clientLocation(n, local.location(now, c.sharedNetworks, p.port()))
	if len(moved.Addresses) == 0 {
		return nil, errors.New("it no longer shares a network with the other nodes")
	}

	rejoined := false
	err = c.links.Move(ctx, n, moved.Addresses[0].IP, func() (*inject.Node, error) {
		err := c.restartSidecar(ctx, r, p, moved)
		rejoined = err == nil
		return &p.Node, err
	})
	if rejoined { // even if installing the rules failed
		err = errors.Join(err, r.factory.restartCapture(ctx, p))
	}
	if err != nil {
		return nil, fmt.Errorf("sidecar of %s: %w", n, err)
	}
	return moved, nil
}

// restartSidecar restarts the sidecar, which joins the node's new network, and updates the relay.
func (c *attachedCluster) restartSidecar(ctx context.Context, r *runningCluster, p *pod, moved *inject.Location) error {
	err := callWithoutCancel(ctx, func(ctx context.Context) error {
		now := 0
		return r.cli.ContainerRestart(ctx, p.host, container.StopOptions{Timeout: &now})
	})
	if err != nil {
		return err
	}
	p.Location.Store(moved)
	if c.relay == nil {
		return nil
	}
	return r.updateRelay(ctx, c.relay, c.commonNetwork)
}

// probeAttempts is how often Probe starts over because a node has restarted meanwhile.
const probeAttempts = 5

// Probe omits the links of nodes that have no network because they are dead, or just were. Nothing
// can be sent over those links, so nothing can be verified.
func (c *attachedCluster) Probe(ctx context.Context, links []harness.Link) (map[harness.Link]bool, error) {
	if err := c.links.Check(links); err != nil {
		return nil, fmt.Errorf("probe: %w", err)
	}

	for range probeAttempts {
		before, err := c.locateAndEnsureRules(ctx, inject.NodesOf(links))
		if err != nil {
			return nil, fmt.Errorf("probe: %w", err)
		}

		links = slices.DeleteFunc(slices.Clone(links), func(l harness.Link) bool {
			return !bothEndsHaveNetwork(before, l)
		})
		seen, probeErr := c.Cluster.Probe(ctx, links)
		after, err := c.locateAndEnsureRules(ctx, inject.NodesOf(links))
		if err != nil {
			return nil, fmt.Errorf("probe: %w", errors.Join(probeErr, err))
		}
		if !slices.ContainsFunc(inject.NodesOf(links), func(n harness.NodeID) bool {
			return before[n] != after[n]
		}) {
			return seen, probeErr
		}
		// A node exited or restarted during the probe, which may have affected the result.
	}
	return nil, errors.New("probe: nodes keep exiting and restarting")
}

// bothEndsHaveNetwork reports whether both ends of a link have a network.
func bothEndsHaveNetwork(locations map[harness.NodeID]*inject.Location, l harness.Link) bool {
	has := func(n harness.NodeID) bool { return n == harness.Clients || locations[n] != nil }
	return has(l.From) && has(l.To)
}
