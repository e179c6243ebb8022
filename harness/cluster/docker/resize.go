package docker

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/nemesis/inject"
)

// ErrFixedMembership means that the store under test does not say how a node joins.
var ErrFixedMembership = errors.New("nodes of this store cannot join: see Options.Join")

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

	r, err := c.runningState()
	switch {
	case err != nil:
	case !c.opts.supportsJoin():
		err = ErrFixedMembership
	case r.pod(n) != nil:
		err = errors.New("a node with that name exists")
	}

	if err == nil {
		err = r.addNode(ctx, n)
	}
	if err == nil {
		c.opts.Logger.Info("machine added", "node", n)
	}
	return wrapError(err, "add %s", n)
}

func (r *runningCluster) addNode(ctx context.Context, n harness.NodeID) error {
	self := peer{node: n, address: hostAddress(r.factory.subnet, r.freeAddressIndex())}
	if !r.factory.subnet.Contains(self.address) {
		return errors.New("the network has no free address")
	}

	own := *r.factory
	own.opts.Image, own.leaveStoreStopped = r.imageForJoiningNode(r.factory.initialNodes(), n), own.opts.Custom != nil
	own.peers = append(slices.Clone(own.peers), self)
	p, backend, err := own.startPod(ctx, self, r.factory.joinCommand(self, 0))
	if err == nil && backend != r.iptablesBackend {
		err = fmt.Errorf("its packet filter is %s, those of the others are %s", backend, r.iptablesBackend)
	}

	if err == nil {
		r.mu.Lock()
		r.pods[n], r.added = p, append(r.added, self)
		r.mu.Unlock()
		err = r.factory.links.Add(ctx, n, &p.Node) // may start a shaper in the pod
	}
	if err != nil {
		// Clean up even if ctx was canceled.
		cleanupCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), runRemovalTimeout)
		defer cancel()
		err = errors.Join(err, r.factory.links.Remove(cleanupCtx, n), r.removeNodeObjects(cleanupCtx, n))
		r.forgetNode(n)
	}
	return err
}

func (r *runningCluster) forgetNode(n harness.NodeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.pods, n)
	r.added = slices.DeleteFunc(r.added, func(p peer) bool { return p.node == n })
}

// freeAddressIndex returns the index of the first unused address. Calls of Add are serialized, so
// it stays free.
func (r *runningCluster) freeAddressIndex() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	used := map[string]bool{}
	for _, p := range r.pods {
		used[p.IP().String()] = true
	}
	for i := 0; ; i++ {
		if !used[hostAddress(r.factory.subnet, i).String()] {
			return i
		}
	}
}

// joinCommand returns the store's arguments for a joining node. The node's name includes how often
// it was wiped.
func (p *podFactory) joinCommand(self peer, wiped int) []string {
	if p.opts.Join == nil {
		return p.storeCommand(p.peers[0].node, p.peerAddresses()) // it never runs: Enlist replaces it
	}
	var seeds []string
	for n, address := range p.peerAddresses() {
		if n != self.node {
			seeds = append(seeds, address)
		}
	}
	slices.Sort(seeds)
	return p.opts.Join(harness.NodeAfterWipes(self.node, wiped), p.peerAddress(self), seeds)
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

	r, err := c.runningState()
	if err != nil || r.pod(n) == nil {
		return wrapError(err, "remove %s", n)
	}

	var logs bytes.Buffer
	if c.writeTimestampedLogs(ctx, n, &logs) == nil { // an earlier attempt may have removed the container
		r.removedNodeLogs.Store(n, logs.Bytes())
	}
	if err := errors.Join(c.links.Remove(ctx, n), r.removeNodeObjects(ctx, n)); err != nil {
		return fmt.Errorf("remove %s: %w", n, err)
	}

	r.forgetNode(n)
	c.opts.Logger.Info("machine removed", "node", n)
	return nil
}

// removedNodeLogs returns the saved logs of a removed node.
func (c *Cluster) removedNodeLogs(n harness.NodeID) ([]byte, bool) {
	r, err := c.runningState()
	if err != nil || r.pod(n) != nil {
		return nil, false
	}
	stored, _ := r.removedNodeLogs.Load(n)
	logs, ok := stored.([]byte)
	return logs, ok
}

// removeNodeObjects removes all objects that are labeled with the node.
func (r *runningCluster) removeNodeObjects(ctx context.Context, n harness.NodeID) error {
	r.factory.disks.forget(n)

	filter := runFilter(r.factory.opts.Run)
	filter.Add("label", labelNode+"="+string(n))
	left, err := listObjects(ctx, r.cli, filter)
	if err != nil {
		return err
	}
	for _, o := range left.containers {
		r.factory.removals.forget(o.id)
	}
	return left.remove(ctx, r.cli, map[string]bool{}, &Cleaned{})
}

// Spares lists the added machines.
func (c *Cluster) Spares() []harness.NodeID {
	r, err := c.runningState()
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
	return c.withNodeLock(ctx, "wipe", n, func(r *runningCluster, p *pod) error {
		if !c.opts.supportsJoin() {
			return ErrFixedMembership
		}
		if alive, err := c.Alive(ctx, n); alive || err != nil {
			return cmp.Or(err, errors.New("it is running: kill it first"))
		}

		// finish any pending repair before the volume is removed
		if err := r.undoFileDamage(ctx, p); err != nil {
			return err
		}

		p.wipeCount++
		err := r.recreateContainer(ctx, n, p, true, func(b *storeBlueprint) {
			b.command = r.factory.joinCommand(peer{node: n, address: p.IP()}, p.wipeCount)
			if b.factory.opts.Image != c.opts.Upgrade {
				b.factory.opts.Image = r.imageForJoiningNode(c.nodes, n)
			}
		})
		if err == nil {
			c.opts.Logger.Info("node wiped", "node", n)
		}
		return err
	})
}

// supportsJoin reports whether the options say how a node joins.
func (o Options) supportsJoin() bool {
	return o.Join != nil || o.Custom != nil && o.Custom.Joining != nil
}

// initialNodes lists the initial nodes.
func (p *podFactory) initialNodes() (all []harness.NodeID) {
	for _, m := range p.peers {
		all = append(all, m.node)
	}
	return all
}

// peers lists all machines, with the added ones.
func (r *runningCluster) peers() []peer {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Concat(r.factory.peers, r.added)
}

// peerAddresses returns the addresses at which all nodes, including added ones, reach each other.
func (r *runningCluster) peerAddresses() map[harness.NodeID]string {
	all := *r.factory
	all.peers = r.peers()
	return all.peerAddresses()
}

var _ harness.Resizer = (*thirdPartyCluster)(nil)

func (c *thirdPartyCluster) Add(ctx context.Context, n harness.NodeID) error {
	return c.cluster.Add(ctx, n)
}

func (c *thirdPartyCluster) Remove(ctx context.Context, n harness.NodeID) error {
	return c.cluster.Remove(ctx, n)
}

// Expect lets partitions and packet faults name a node before it is added and after it is removed.
func (c *thirdPartyCluster) Expect(n harness.NodeID) { c.cluster.links.Expect(n) }

func (c *thirdPartyCluster) Spares() []harness.NodeID { return c.cluster.Spares() }

func (c *thirdPartyCluster) Wipe(ctx context.Context, n harness.NodeID) error {
	return c.cluster.Wipe(ctx, n)
}

// Enlist recreates a dead node's container, so that it joins the given members when it starts.
func (c *thirdPartyCluster) Enlist(ctx context.Context, n harness.NodeID, members []harness.NodeID) error {
	o := c.cluster.opts
	return c.cluster.withNodeLock(ctx, "enlist", n, func(r *runningCluster, p *pod) error {
		if o.Custom.Joining == nil {
			return ErrFixedMembership
		}
		return r.recreateContainer(ctx, n, p, false, func(b *storeBlueprint) {
			joining := o.Custom.Joining
			b.factory.opts.Command, b.factory.opts.Custom = joining.Command, joining.Custom
			if b.factory.opts.Image != o.Upgrade {
				b.factory.opts.Image = r.imageForJoiningNode(members, n)
			}
			b.factory.peers = slices.DeleteFunc(r.peers(), func(m peer) bool {
				return m.node != n && !slices.Contains(members, m.node)
			})
			b.command = b.factory.storeCommand(n, b.factory.peerAddresses())
		})
	})
}
