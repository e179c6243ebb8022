package docker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/container"

	"cartwheel/harness"
)

// Kill ends the node's container by SIGKILL. An engine takes that for a stop by hand, after which
// no restart policy starts it (its restart manager is told to exit before the signal goes out); our
// start sets the policy to work again. With the container goes its network.
func (g *guests) Kill(ctx context.Context, n harness.NodeID) error {
	return g.end(ctx, n, g.Cluster.Kill)
}

// Terminate asks the node's container to end by the signal that its image names for that, or
// SIGTERM. Another might mean something else to the store, and would leave the restart policy at
// work.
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

// Restart starts the node's container again. Its new network gets the rules that are in force
// before the store has run for long: if there is any fault it is frozen meanwhile.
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
		if struck, err := g.struck(ctx); err != nil {
			return err
		} else if struck {
			// An engine that cannot pause leaves a moment without rules, and no more.
			_ = r.cli.ContainerPause(ctx, p.store())
		}
		_, err = g.follow(ctx, r, n, p)
		if err := errors.Join(err, p.thaw(ctx, r.cli)); err != nil {
			return err
		}
		g.opts.Logger.Info("node restarted", "node", n, "address", p.address())
		return r.plan.attend(ctx, p)
	})
}

func alive(g guest) bool { return g.state == "running" || g.state == "paused" }

// struck reports whether a fault of the network is in force.
func (g *guests) struck(ctx context.Context) (bool, error) {
	if err := lock(ctx, g.rules); err != nil {
		return false, err
	}
	defer unlock(g.rules)
	return len(g.faults)+len(g.shapings) > 0, nil
}

// present tells which of the nodes have a network, with their rules in it. A node may have ended
// and begun again by itself, or by its restart policy.
func (g *guests) present(
	ctx context.Context, nodes []harness.NodeID,
) (map[harness.NodeID]*place, error) {
	r, err := g.started()
	if err != nil {
		return nil, err
	}
	there := make([]*place, len(nodes))
	err = each(nodes, func(n harness.NodeID) error {
		p := r.pod(n)
		now, err := look(ctx, r.cli, p.store())
		if err != nil {
			return err
		}
		if at := p.at.Load(); now.since == at.since && now.since != "" {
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
	all := map[harness.NodeID]*place{}
	for i, n := range nodes {
		if there[i] != nil {
			all[n] = there[i]
		}
	}
	return all, err
}

// follow has a node's companion be where the node is by now, and returns that place; nil if the
// node has no network. The caller holds the pod's busy.
func (g *guests) follow(ctx context.Context, r *running, n harness.NodeID, p *pod) (*place, error) {
	now, err := look(ctx, r.cli, p.store())
	if err != nil {
		return nil, err
	}
	at := p.at.Load()
	if now.since != "" && now.since == at.since {
		return at, nil
	}
	if err := lock(ctx, g.rules); err != nil {
		return nil, err
	}
	defer unlock(g.rules)
	if now.since == "" {
		p.at.Store(at.nowhere())
		return nil, nil
	}
	here, err := localsOf(ctx, r.cli)
	if err != nil {
		return nil, err
	}
	moved := g.settled(n, here.place(now, g.meet, g.opts.Port))
	if len(moved.ways) == 0 {
		return nil, errors.New("it is on no network with other nodes any more")
	}
	for other, q := range r.pods { // nobody adds or removes one
		// One whose address is another's now has ended without a word.
		if other != n && q.address() == moved.ways[0].address {
			q.at.Store(q.at.Load().nowhere())
		}
	}
	if err := g.rejoin(ctx, r, n, p, moved); err != nil {
		return nil, fmt.Errorf("companion of %s: %w", n, err)
	}
	return moved, nil
}

// rejoin starts the companion anew, which joins the node's new network, and gives every node the
// rules that go with the new addresses. Counts go on. The caller holds the pod's busy, and rules.
func (g *guests) rejoin(
	ctx context.Context, r *running, n harness.NodeID, p *pod, moved *place,
) error {
	counts, err := p.shell.run(ctx, "", "bash", "-c", rulesScript, "rules.sh", "save", r.backend)
	if err != nil {
		g.opts.Logger.Warn("counts of a node's packets were lost", "node", n, "err", err)
	}
	p.shell.close()
	err = uninterrupted(ctx, func(ctx context.Context) error {
		now := 0
		return r.cli.ContainerRestart(ctx, p.host, container.StopOptions{Timeout: &now})
	})
	if err != nil {
		return err
	}
	p.at.Store(moved)
	if g.relay != nil {
		if err := r.forward(ctx, g.relay, g.common, g.opts.Port); err != nil {
			return err
		}
	}
	if _, err := p.install(ctx, counts+"\n"+g.rulesOf(r, n)); err != nil {
		return err
	}
	if p.shaper != nil { // it has stayed in the old network
		p.shaper.close()
		discard(ctx, r.cli, p.shaper.id)
		p.shaper = nil
	}
	return errors.Join(g.reshape(ctx, r, slices.Clone(g.nodes)), r.plan.recapture(ctx, p))
}

// Probe leaves out links of nodes that have no network, since they are dead or were so a moment
// ago: nothing can be sent over these, and nothing be proven of them.
func (g *guests) Probe(ctx context.Context, links []harness.Link) (map[harness.Link]bool, error) {
	r, err := g.started()
	if err == nil {
		err = r.checkLinks(links)
	}
	if err != nil {
		return nil, fmt.Errorf("probe: %w", err)
	}
	for range probeRounds {
		before, err := g.present(ctx, ends(links))
		if err != nil {
			return nil, fmt.Errorf("probe: %w", err)
		}
		links = slices.DeleteFunc(slices.Clone(links), func(l harness.Link) bool {
			return !joined(before, l)
		})
		seen, failed := g.Cluster.Probe(ctx, links)
		after, err := g.present(ctx, ends(links))
		if err != nil {
			return nil, fmt.Errorf("probe: %w", errors.Join(failed, err))
		}
		if !slices.ContainsFunc(ends(links), func(n harness.NodeID) bool {
			return before[n] != after[n]
		}) {
			return seen, failed
		}
		// What ended meanwhile may be why.
	}
	return nil, errors.New("probe: nodes end and begin again all the time")
}

// joined reports whether both ends of a link have a network.
func joined(there map[harness.NodeID]*place, l harness.Link) bool {
	has := func(n harness.NodeID) bool { return n == harness.Clients || there[n] != nil }
	return has(l.From) && has(l.To)
}
