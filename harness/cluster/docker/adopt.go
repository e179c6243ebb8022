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
)

// guests are a cluster of containers that others have started. What follows from that is here: they
// lose their network when they end, come back elsewhere, and have to be left as they were found.
type guests struct {
	*Cluster
	here    locals           // when they were chosen
	found   []guest          // as they were when they were chosen, in the order of the nodes
	common  string           // id of a network that all nodes are on
	meet    map[string]bool  // ids of networks on which at least two are
	refused map[string]error // kinds of fault that they cannot have

	relayed bool   // clients go by a relay even if there is another way
	relay   *relay // nil: there is none; written by Start alone
}

// Refuses says why faults of a kind cannot be made, or nil.
func (g *guests) Refuses(kind string) error { return g.refused[kind] }

// adoptAll gives each node its companion. It touches nothing else before all companions are there,
// so that of two runs that want the same nodes the second ends without a trace.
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
		hangUp(pods)
		return nil, "", err
	}
	_, backend, err := p.each(ctx, func(ctx context.Context, self peer) (*pod, string, error) {
		made := pods[self.node]
		backend, err := made.install(ctx, g.rulesOf(r, self.node))
		if err == nil {
			err = p.startCapture(ctx, self, made)
		}
		return made, backend, err
	})
	if err != nil {
		hangUp(pods)
	}
	return pods, backend, err
}

// startRelay makes a relay if clients need one.
func (g *guests) startRelay(ctx context.Context, r *running) (err error) {
	g.relay = nil
	need := g.relayed
	for _, p := range r.pods {
		need = need || p.at.Load().clients == ""
	}
	if !need {
		return nil
	}
	if g.relay, err = r.plan.startRelay(ctx, g.nodes, g.common); err != nil {
		return err
	}
	for n, p := range r.pods {
		p.at.Store(g.settled(n, p.at.Load()))
	}
	return r.forward(ctx, g.relay, g.common, g.opts.Port)
}

// settled is a place with the way that clients take.
func (g *guests) settled(n harness.NodeID, at *place) *place {
	if g.relay == nil || at.clients != "" && !g.relayed {
		return at
	}
	return g.relay.through(n, at)
}

// companionName is unique to a network: who has the name has the network's rules.
func companionName(owner string) string { return "cartwheel-attached-" + owner[:12] }

// adopt starts a node's companion, which changes nothing yet.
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
	made.at.Store(here.place(now, g.meet, g.opts.Port))
	companion := p.toolbox(container.NetworkMode("container:" + now.owner))
	companion.name = companionName(now.owner)
	companion.config.Labels = map[string]string{labelAttached: id, labelFound: now.state}
	made.host, err = p.create(ctx, peer{node: n}, "companion", companion)
	if errdefs.IsConflict(err) {
		other, err := look(ctx, p.cli, companionName(now.owner))
		return nil, errors.Join(now.takenBy(other.labels), err)
	}
	if err != nil {
		return nil, err
	}
	if err := p.run(ctx, made.host); err != nil {
		return nil, fmt.Errorf("companion of %s: %w", now.name, err)
	}
	made.shell = newShell(p.cli, made.host)
	return made, nil
}

// errTaken means that another run has attached to a node.
var errTaken = errors.New("another run is attached to it")

// takenBy names the run whose companion has a guest's network.
func (g guest) takenBy(companion map[string]string) error {
	then := "wait for its end, or end it and run 'cartwheel clean'"
	if Ownerless(companion) {
		then = "it is gone, and 'cartwheel clean' says what keeps it from being removed"
	}
	return fmt.Errorf("%s: %w: %s, process %s on %s; %s", g.name, errTaken,
		companion[labelRun], companion[labelPid], companion[labelMachine], then)
}

// free says which of the nodes live runs are attached to. One that begins in this moment is found
// when companions are made.
func free(nodes, all []guest) error {
	var errs []error
	for _, g := range nodes {
		if c, held := g.companion(all); held && !Ownerless(c.labels) {
			errs = append(errs, g.takenBy(c.labels))
		}
	}
	return errors.Join(errs...)
}

// abandoned reports whether a run that is gone was attached to one of the nodes.
func abandoned(nodes, all []guest) bool {
	return slices.ContainsFunc(nodes, func(g guest) bool {
		c, held := g.companion(all)
		return held && Ownerless(c.labels)
	})
}

// companion is that of the guest's network, if there is one.
func (g guest) companion(all []guest) (guest, bool) {
	for _, other := range all {
		if other.name == companionName(g.owner) {
			return other, true
		}
	}
	return guest{}, false
}

// id is that of the node's container.
func (g *guests) id(n harness.NodeID) string {
	for i, m := range g.nodes {
		if m == n {
			return g.found[i].id
		}
	}
	return ""
}

// Logs writes what the node has printed since we came, or else its last lines: why it does not
// serve it may have told before.
func (g *guests) Logs(ctx context.Context, n harness.NodeID, w io.Writer) error {
	r, p, err := g.pod(n)
	if err != nil {
		return fmt.Errorf("logs of %s: %w", n, err)
	}
	companion, err := r.cli.ContainerInspect(ctx, p.host)
	told := counted{to: w}
	if err == nil {
		err = copyLogs(ctx, r.cli, p.store(), container.LogsOptions{Since: companion.Created},
			&told)
	}
	if err == nil && told.n == 0 {
		err = copyLogs(ctx, r.cli, p.store(), container.LogsOptions{Tail: lastLines}, w)
	}
	return wrap(err, "logs of %s", n)
}

// counted notes how much was written.
type counted struct {
	to io.Writer
	n  int64
}

func (c *counted) Write(p []byte) (int, error) {
	n, err := c.to.Write(p)
	c.n += int64(n)
	return n, err
}
