package docker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/container"

	"cartwheel/harness"
	"cartwheel/internal/fault/inject"
)

// Kill ends the node's container with SIGKILL, and its network with it. The engine treats that as a
// manual stop, so no restart policy applies until we start the container again.
func (g *guests) Kill(ctx context.Context, n harness.NodeID) error {
	return g.end(ctx, n, g.Cluster.Kill)
}

// Terminate sends the stop signal of the container's image, or SIGTERM. Another signal might mean
// something else to the store, and would leave the restart policy enabled.
func (g *guests) Terminate(ctx context.Context, n harness.NodeID) error {
	return g.end(ctx, n, func(ctx context.Context, n harness.NodeID) error {
		return stopped(ctx, g.Cluster, n)
	})
}

func (g *guests) end(
	ctx context.Context, n harness.NodeID, how func(context.Context, harness.NodeID) error,
) error {
	if err := g.Refuses("kill"); err != nil {
		return fmt.Errorf("end %s: %w", n, err)
	}
	if err := how(ctx, n); err != nil {
		return err
	}
	_, err := g.present(ctx, []harness.NodeID{n})
	return err
}

// Restart starts the node's container again. If a network fault is active, the container is paused
// until its new network has the rules.
func (g *guests) Restart(ctx context.Context, n harness.NodeID) error {
	return g.on(ctx, "restart", n, func(r *running, p *pod) error {
		now, err := look(ctx, r.cli, p.store())
		if err != nil {
			return err
		}
		if alive(now) {
			_, err := g.follow(ctx, r, n, p)
			return err
		}
		p.stopped.Store(false)
		if err := r.plan.run(ctx, p.store()); err != nil {
			return err
		}
		if active, err := g.links.Active(ctx); err != nil {
			return err
		} else if active || g.clocks.skewed(n) {
			// If the engine cannot pause, the node runs without the rules for a moment.
			_ = r.cli.ContainerPause(ctx, p.store())
		}
		_, err = g.follow(ctx, r, n, p)
		g.skewAgain(ctx, r, n, p)
		if err := errors.Join(err, p.thaw(ctx, r.cli)); err != nil {
			return err
		}
		g.opts.Logger.Info("node restarted", "node", n, "address", p.IP())
		if err := r.plan.awaitListening(ctx, p); err != nil {
			return err
		}
		return r.trace(ctx, n, p)
	})
}

func alive(g guest) bool { return g.state == "running" || g.state == "paused" }

// present returns the locations of the nodes that have a network namespace, and makes sure that
// their rules are installed. A node may have restarted on its own, for example by its restart
// policy.
func (g *guests) present(
	ctx context.Context, nodes []harness.NodeID,
) (map[harness.NodeID]*inject.Location, error) {
	r, err := g.started()
	if err != nil {
		return nil, err
	}
	there := make([]*inject.Location, len(nodes))
	err = each(nodes, func(n harness.NodeID) error {
		p := r.pod(n)
		now, err := look(ctx, r.cli, p.store())
		if err != nil {
			return err
		}
		if at := p.Location.Load(); now.since == at.Since && now.since != "" {
			there[slices.Index(nodes, n)] = at
			return nil
		}
		if err := lock(ctx, p.busy); err != nil {
			return err
		}
		defer unlock(p.busy)
		there[slices.Index(nodes, n)], err = g.follow(ctx, r, n, p)
		return err
	})
	all := map[harness.NodeID]*inject.Location{}
	for i, n := range nodes {
		if there[i] != nil {
			all[n] = there[i]
		}
	}
	return all, err
}

// follow moves a node's sidecar to the node's current network namespace, and returns that
// location, or nil if the node has no network. The caller holds p.busy.
func (g *guests) follow(ctx context.Context, r *running, n harness.NodeID, p *pod,
) (*inject.Location, error) {
	now, err := look(ctx, r.cli, p.store())
	if err != nil {
		return nil, err
	}
	at := p.Location.Load()
	if now.since != "" && now.since == at.Since {
		return at, nil
	}
	if now.since == "" {
		return nil, g.links.Disconnect(ctx, n)
	}
	here, err := localsOf(ctx, r.cli)
	if err != nil {
		return nil, err
	}
	moved := g.settled(n, here.location(now, g.meet, p.port()))
	if len(moved.Addresses) == 0 {
		return nil, errors.New("it no longer shares a network with the other nodes")
	}
	rejoined := false
	err = g.links.Move(ctx, n, moved.Addresses[0].IP, func() (*inject.Node, error) {
		err := g.rejoin(ctx, r, p, moved)
		rejoined = err == nil
		return &p.Node, err
	})
	if rejoined { // even if installing the rules failed
		err = errors.Join(err, r.plan.recapture(ctx, p))
	}
	if err != nil {
		return nil, fmt.Errorf("sidecar of %s: %w", n, err)
	}
	return moved, nil
}

// rejoin restarts the sidecar, which joins the node's new network, and updates the relay.
func (g *guests) rejoin(ctx context.Context, r *running, p *pod, moved *inject.Location) error {
	err := uninterrupted(ctx, func(ctx context.Context) error {
		now := 0
		return r.cli.ContainerRestart(ctx, p.host, container.StopOptions{Timeout: &now})
	})
	if err != nil {
		return err
	}
	p.Location.Store(moved)
	if g.relay == nil {
		return nil
	}
	return r.forward(ctx, g.relay, g.common)
}

// probeAttempts is how often Probe starts over because a node has restarted meanwhile.
const probeAttempts = 5

// Probe omits the links of nodes that have no network because they are dead, or just were. Nothing
// can be sent over those links, so nothing can be verified.
func (g *guests) Probe(ctx context.Context, links []harness.Link) (map[harness.Link]bool, error) {
	if err := g.links.Check(links); err != nil {
		return nil, fmt.Errorf("probe: %w", err)
	}
	for range probeAttempts {
		before, err := g.present(ctx, inject.NodesOf(links))
		if err != nil {
			return nil, fmt.Errorf("probe: %w", err)
		}
		links = slices.DeleteFunc(slices.Clone(links), func(l harness.Link) bool {
			return !joined(before, l)
		})
		seen, failed := g.Cluster.Probe(ctx, links)
		after, err := g.present(ctx, inject.NodesOf(links))
		if err != nil {
			return nil, fmt.Errorf("probe: %w", errors.Join(failed, err))
		}
		if !slices.ContainsFunc(inject.NodesOf(links), func(n harness.NodeID) bool {
			return before[n] != after[n]
		}) {
			return seen, failed
		}
		// A node exited or restarted during the probe, which may have affected the result.
	}
	return nil, errors.New("probe: nodes keep exiting and restarting")
}

// joined reports whether both ends of a link have a network.
func joined(there map[harness.NodeID]*inject.Location, l harness.Link) bool {
	has := func(n harness.NodeID) bool { return n == harness.Clients || there[n] != nil }
	return has(l.From) && has(l.To)
}
