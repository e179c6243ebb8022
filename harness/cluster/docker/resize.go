package docker

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/internal/fault/inject"
)

// ErrFixed means that the store under test does not say how a node joins.
var ErrFixed = errors.New("nodes of this store cannot join: see Options.Join")

// Add creates an additional pod whose store joins the cluster. The store of a [Custom] image is not
// started: see Enlist.
func (c *Cluster) Add(ctx context.Context, n harness.NodeID) error {
	if err := inject.CheckName("machine", string(n)); err != nil {
		return err
	}
	if err := lock(ctx, c.lifecycle); err != nil {
		return fmt.Errorf("add %s: %w", n, err)
	}
	defer unlock(c.lifecycle)
	r, err := c.started()
	switch {
	case err != nil:
	case !c.opts.joinable():
		err = ErrFixed
	case r.pod(n) != nil:
		err = errors.New("a node with that name exists")
	}
	if err == nil {
		err = r.add(ctx, n)
	}
	if err == nil {
		c.opts.Logger.Info("machine added", "node", n)
	}
	return wrap(err, "add %s", n)
}

func (r *running) add(ctx context.Context, n harness.NodeID) error {
	self := peer{node: n, address: hostAddress(r.plan.within, r.slot())}
	if !r.plan.within.Contains(self.address) {
		return errors.New("the network has no free address")
	}
	own := *r.plan
	own.opts.Image, own.unstarted = r.imageAmong(r.plan.nodes(), n), own.opts.Custom != nil
	own.peers = append(slices.Clone(own.peers), self)
	p, backend, err := own.start(ctx, self, r.plan.join(self, 0))
	if err == nil && backend != r.backend {
		err = fmt.Errorf("its packet filter is %s, those of the others are %s", backend, r.backend)
	}
	if err == nil {
		r.mu.Lock()
		r.pods[n], r.added = p, append(r.added, self)
		r.mu.Unlock()
		err = r.plan.links.Add(ctx, n, &p.Node) // may start a shaper in the pod
	}
	if err != nil {
		// Clean up even if ctx was canceled.
		alone, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
		defer cancel()
		err = errors.Join(err, r.plan.links.Remove(alone, n), r.discard(alone, n))
		r.forget(n)
	}
	return err
}

func (r *running) forget(n harness.NodeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.pods, n)
	r.added = slices.DeleteFunc(r.added, func(p peer) bool { return p.node == n })
}

// slot returns the index of the first unused address. Calls of Add are serialized, so it stays
// free.
func (r *running) slot() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	used := map[string]bool{}
	for _, p := range r.pods {
		used[p.IP().String()] = true
	}
	for i := 0; ; i++ {
		if !used[hostAddress(r.plan.within, i).String()] {
			return i
		}
	}
}

// join returns the store's arguments for a joining node. The node's name includes how often it was
// wiped.
func (p *plan) join(self peer, wiped int) []string {
	if p.opts.Join == nil {
		return p.command(p.peers[0].node, p.reached()) // it never runs: Enlist replaces it
	}
	var seeds []string
	for n, address := range p.reached() {
		if n != self.node {
			seeds = append(seeds, address)
		}
	}
	slices.Sort(seeds)
	return p.opts.Join(harness.Life(self.node, wiped), p.reach(self), seeds)
}

// Remove removes an added pod, with its containers and volumes.
func (c *Cluster) Remove(ctx context.Context, n harness.NodeID) error {
	if slices.Contains(c.nodes, n) {
		return fmt.Errorf("remove %s: it is one of the initial nodes", n)
	}
	if err := lock(ctx, c.lifecycle); err != nil {
		return fmt.Errorf("remove %s: %w", n, err)
	}
	defer unlock(c.lifecycle)
	r, err := c.started()
	if err != nil || r.pod(n) == nil {
		return wrap(err, "remove %s", n)
	}
	var logs bytes.Buffer
	if c.stampedLogs(ctx, n, &logs) == nil { // an earlier attempt may have removed the container
		r.removedLogs.Store(n, logs.Bytes())
	}
	if err := errors.Join(c.links.Remove(ctx, n), r.discard(ctx, n)); err != nil {
		return fmt.Errorf("remove %s: %w", n, err)
	}
	r.forget(n)
	c.opts.Logger.Info("machine removed", "node", n)
	return nil
}

// removedLogs returns the saved logs of a removed node.
func (c *Cluster) removedLogs(n harness.NodeID) ([]byte, bool) {
	r, err := c.started()
	if err != nil || r.pod(n) != nil {
		return nil, false
	}
	stored, _ := r.removedLogs.Load(n)
	logs, ok := stored.([]byte)
	return logs, ok
}

// discard removes all objects that are labeled with the node.
func (r *running) discard(ctx context.Context, n harness.NodeID) error {
	of := ours(r.plan.opts.Run)
	of.Add("label", labelNode+"="+string(n))
	left, err := list(ctx, r.cli, of)
	if err != nil {
		return err
	}
	return left.remove(ctx, r.cli, map[string]bool{}, &Cleaned{})
}

// Spares lists the added machines.
func (c *Cluster) Spares() []harness.NodeID {
	r, err := c.started()
	if err != nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []harness.NodeID
	for _, p := range r.added {
		out = append(out, p.node)
	}
	return out
}

// Wipe gives a dead node's pod a new volume, and a store container that joins when it is started.
func (c *Cluster) Wipe(ctx context.Context, n harness.NodeID) error {
	return c.on(ctx, "wipe", n, func(r *running, p *pod) error {
		if !c.opts.joinable() {
			return ErrFixed
		}
		if alive, err := c.Alive(ctx, n); alive || err != nil {
			return cmp.Or(err, errors.New("it is running: kill it first"))
		}
		// finish any pending repair before the volume is removed
		if err := r.repairFile(ctx, p); err != nil {
			return err
		}
		p.wiped++
		err := r.recreate(ctx, n, p, true, func(b *blueprint) {
			b.command = r.plan.join(peer{node: n, address: p.IP()}, p.wiped)
			if b.plan.opts.Image != c.opts.Upgrade {
				b.plan.opts.Image = r.imageAmong(c.nodes, n)
			}
		})
		if err == nil {
			c.opts.Logger.Info("node wiped", "node", n)
		}
		return err
	})
}

// joinable reports whether the options say how a node joins.
func (o Options) joinable() bool {
	return o.Join != nil || o.Custom != nil && o.Custom.Joining != nil
}

// nodes lists the initial nodes.
func (p *plan) nodes() (all []harness.NodeID) {
	for _, m := range p.peers {
		all = append(all, m.node)
	}
	return all
}

// peers lists all machines, with the added ones.
func (r *running) peers() []peer {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Concat(r.plan.peers, r.added)
}

// reached returns the addresses at which all nodes, including added ones, reach each other.
func (r *running) reached() map[harness.NodeID]string {
	all := *r.plan
	all.peers = r.peers()
	return all.reached()
}

var _ harness.Resizer = (*customized)(nil)

func (c *customized) Add(ctx context.Context, n harness.NodeID) error {
	return c.cluster.Add(ctx, n)
}

func (c *customized) Remove(ctx context.Context, n harness.NodeID) error {
	return c.cluster.Remove(ctx, n)
}

// Expect lets partitions and packet faults name a node before it is added and after it is removed.
func (c *customized) Expect(n harness.NodeID) { c.cluster.links.Expect(n) }

func (c *customized) Spares() []harness.NodeID { return c.cluster.Spares() }

func (c *customized) Wipe(ctx context.Context, n harness.NodeID) error {
	return c.cluster.Wipe(ctx, n)
}

// Enlist recreates a dead node's container, so that it joins the given members when it starts.
func (c *customized) Enlist(ctx context.Context, n harness.NodeID, members []harness.NodeID) error {
	o := c.cluster.opts
	return c.cluster.on(ctx, "enlist", n, func(r *running, p *pod) error {
		if o.Custom.Joining == nil {
			return ErrFixed
		}
		return r.recreate(ctx, n, p, false, func(b *blueprint) {
			joining := o.Custom.Joining
			b.plan.opts.Command, b.plan.opts.Custom = joining.Command, joining.Custom
			if b.plan.opts.Image != o.Upgrade {
				b.plan.opts.Image = r.imageAmong(members, n)
			}
			b.plan.peers = slices.DeleteFunc(r.peers(), func(m peer) bool {
				return m.node != n && !slices.Contains(members, m.node)
			})
			b.command = b.plan.command(n, b.plan.reached())
		})
	})
}
