package docker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"cartwheel/harness"
	"cartwheel/internal/cluster/monitor"
	"cartwheel/internal/fault/inject"
)

// guests is a cluster of third-party containers. Unlike our pods they lose their network when they
// exit, may return at other addresses, and must be left as they were found.
type guests struct {
	*Cluster
	here    locals           // this machine's addresses at the time of Attach
	found   []guest          // the containers at the time of Attach, in node order
	common  string           // ID of a network that all nodes are on
	meet    map[string]bool  // IDs of the networks that at least two nodes are on
	refused map[string]error // unsupported kinds of fault, with the reasons

	relayed bool   // use a relay even if clients could connect directly
	relay   *relay // nil if there is none; only Start writes it
}

// Refuses returns the reason why a kind of fault cannot be injected, or nil.
func (g *guests) Refuses(kind string) error {
	if err := g.refused[kind]; err != nil {
		return err
	}
	if err := g.refused["kill"]; err != nil && kind == "crash" {
		return err
	}
	return g.Cluster.Refuses(kind)
}

// adoptAll gives each node a sidecar. It changes nothing else until all sidecars exist, so if two
// runs want the same nodes, the second fails without side effects.
func (g *guests) adoptAll(ctx context.Context, p *plan) (map[harness.NodeID]*pod, string, error) {
	here, err := localsOf(ctx, p.cli)
	if err != nil {
		return nil, "", err
	}
	var mu sync.Mutex
	pods := map[harness.NodeID]*pod{}
	for _, n := range g.nodes {
		p.peers = append(p.peers, peer{node: n})
	}
	_, _, err = p.each(ctx, func(ctx context.Context, self peer) (*pod, string, error) {
		made, err := g.adopt(ctx, p, here, self.node)
		if err == nil {
			mu.Lock()
			defer mu.Unlock()
			pods[self.node] = made
		}
		return made, "", err
	})
	if err != nil {
		return nil, "", err
	}
	p.opts.Capture, p.device = g.capture(pods)
	r := &running{cli: p.cli, plan: p, pods: pods}
	if err := g.startRelay(ctx, r); err != nil {
		closeShells(pods)
		return nil, "", err
	}
	locate := func(n harness.NodeID) *inject.Location { return pods[n].Location.Load() }
	_, backend, err := p.each(ctx, func(ctx context.Context, self peer) (*pod, string, error) {
		backend, err := p.equip(ctx, self, pods[self.node], locate)
		return pods[self.node], backend, err
	})
	if err != nil {
		closeShells(pods)
	}
	return pods, backend, err
}

// startRelay makes a relay if clients need one.
func (g *guests) startRelay(ctx context.Context, r *running) (err error) {
	g.relay = nil
	need := g.relayed
	for _, p := range r.pods {
		need = need || p.Location.Load().Endpoint == ""
	}
	if !need {
		return nil
	}
	if g.relay, err = r.plan.startRelay(ctx, g.nodes, g.common); err != nil {
		return err
	}
	for n, p := range r.pods {
		p.Location.Store(g.settled(n, p.Location.Load()))
	}
	return r.forward(ctx, g.relay, g.common)
}

// settled returns the location at which clients reach a node: through the relay if they need it.
func (g *guests) settled(n harness.NodeID, at *inject.Location) *inject.Location {
	if g.relay == nil || at.Endpoint != "" && !g.relayed {
		return at
	}
	return g.relay.through(n, at)
}

// sidecarName is unique to a network namespace, so the name is a lock on that namespace's rules.
func sidecarName(owner string) string { return "cartwheel-attached-" + owner[:12] }

// adopt starts a node's sidecar, which changes nothing yet.
func (g *guests) adopt(ctx context.Context, p *plan, here locals, n harness.NodeID) (*pod, error) {
	id := g.id(n)
	now, err := look(ctx, p.cli, id)
	if err != nil {
		return nil, err
	}
	if err := attachable([]guest{now}); err != nil {
		return nil, err
	}
	made := &pod{busy: make(chan struct{}, 1), term: now.term}
	made.storeID.Store(id)
	sidecar := p.toolbox(container.NetworkMode("container:" + now.owner))
	sidecar.name = sidecarName(now.owner)
	sidecar.config.Labels = map[string]string{labelAttached: id, labelFound: now.state}
	made.host, err = p.create(ctx, peer{node: n}, "companion", sidecar)
	if errdefs.IsConflict(err) {
		other, err := look(ctx, p.cli, sidecarName(now.owner))
		return nil, errors.Join(now.takenBy(other.labels), err)
	}
	if err != nil {
		return nil, err
	}
	if err := p.run(ctx, made.host); err != nil {
		return nil, fmt.Errorf("sidecar of %s: %w", now.name, err)
	}
	made.Shell = newShell(p.cli, made.host)

	port, err := g.nodePort(ctx, n, made)
	if err != nil {
		made.Shell.Close()
		return nil, err
	}
	made.Location.Store(here.location(now, g.meet, port))
	return made, nil
}

// errTaken means that another run has attached to a node.
var errTaken = errors.New("another run is attached to it")

// takenBy returns an error that names the run attached to g, given the labels of its sidecar.
func (g guest) takenBy(sidecar map[string]string) error {
	then := "wait for it to finish, or stop it and run 'cartwheel clean'"
	if Ownerless(sidecar) {
		then = "it is gone, and 'cartwheel clean' says what keeps it from being removed"
	}
	return fmt.Errorf("%s: %w: %s, process %s on %s; %s", g.name, errTaken,
		sidecar[labelRun], sidecar[labelPid], sidecar[labelMachine], then)
}

// free returns an error for each node that a live run is attached to. A run that attaches
// concurrently is detected later, when sidecars are created.
func free(nodes, all []guest) error {
	var errs []error
	for _, g := range nodes {
		if c, held := g.sidecar(all); held && !Ownerless(c.labels) {
			errs = append(errs, g.takenBy(c.labels))
		}
	}
	return errors.Join(errs...)
}

// abandoned reports whether a run that is gone was attached to one of the nodes.
func abandoned(nodes, all []guest) bool {
	return slices.ContainsFunc(nodes, func(g guest) bool {
		c, held := g.sidecar(all)
		return held && Ownerless(c.labels)
	})
}

// sidecar returns the sidecar in g's network namespace, if there is one.
func (g guest) sidecar(all []guest) (guest, bool) {
	for _, other := range all {
		if other.name == sidecarName(g.owner) {
			return other, true
		}
	}
	return guest{}, false
}

// id returns the ID of the node's container.
func (g *guests) id(n harness.NodeID) string { return g.found[slices.Index(g.nodes, n)].id }

// Logs writes what the node has printed since the sidecar was created. If that is nothing, it
// writes the last lines, which may explain why the node does not serve.
func (g *guests) Logs(ctx context.Context, n harness.NodeID, w io.Writer) error {
	return g.stampedLogs(ctx, n, monitor.Unstamped(w))
}

func (g *guests) stampedLogs(ctx context.Context, n harness.NodeID, w io.Writer) error {
	r, p, err := g.pod(n)
	if err != nil {
		return fmt.Errorf("logs of %s: %w", n, err)
	}
	sidecar, err := r.cli.ContainerInspect(ctx, p.host)
	written := counted{to: w}
	if err == nil {
		err = copyStamped(ctx, r.cli, p.store(), container.LogsOptions{Since: sidecar.Created},
			&written)
	}
	if err == nil && written.n == 0 {
		err = copyStamped(ctx, r.cli, p.store(), container.LogsOptions{Tail: lastLines}, w)
	}
	return wrap(err, "logs of %s", n)
}

// counted is a writer that counts bytes.
type counted struct {
	to io.Writer
	n  int64
}

func (c *counted) Write(p []byte) (int, error) {
	n, err := c.to.Write(p)
	c.n += int64(n)
	return n, err
}
