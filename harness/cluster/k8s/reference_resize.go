package k8s

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/cluster/k8s/kube"
)

// Add starts a node that joins the cluster. Its pod is outside the StatefulSet, which can only
// remove its last pod. As on Docker, partitions do not affect added nodes.
func (c *ReferenceCluster) Add(ctx context.Context, id harness.NodeID) error {
	c.mu.Lock()
	_, taken := c.nodes[id]
	if !taken {
		c.added++
		c.nodes[id] = newNode(id, fmt.Sprintf("%s-spare-%d", c.opts.Run.Name, c.added))
	}
	c.mu.Unlock()

	if taken {
		return fmt.Errorf("add %s: a node of that name exists", id)
	}

	err := c.withNodeLock(ctx, "add", id, func(n *node) error {
		if err := c.opts.Client.Create(ctx, kube.Pods, c.podManifest(n.pod), nil); err != nil {
			return err
		}
		if err := c.awaitPod(ctx, n); err != nil {
			return err
		}
		n.args = c.joinArgs(n)
		return c.startStore(ctx, n)
	})
	if err != nil {
		return errors.Join(err, c.Remove(context.WithoutCancel(ctx), id))
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.spares = append(c.spares, id)
	return nil
}

// joinArgs returns the command-line arguments for a node that joins the cluster.
func (c *ReferenceCluster) joinArgs(n *node) []string {
	seeds := c.memberAddresses()
	delete(seeds, n.id)
	return c.store.Join(harness.NodeAfterWipes(n.id, n.wiped), c.Address(n.id), slices.Sorted(maps.Values(seeds)))
}

// Remove ends an added node and deletes its pod.
func (c *ReferenceCluster) Remove(ctx context.Context, id harness.NodeID) error {
	if slices.Contains(c.ids, id) {
		return fmt.Errorf("remove %s: it is an initial node", id)
	}
	if c.node(id) == nil {
		return nil
	}

	return c.withNodeLock(ctx, "remove", id, func(n *node) error {
		if n.podNetwork.Load() != nil {
			defer n.shell().Close()
		}
		if n.process.pid != "" {
			if err := n.signalAndWait(ctx, "KILL", stateDead); err != nil {
				return err
			}
		}
		if err := c.opts.Client.Delete(ctx, kube.Pods, n.pod); err != nil {
			return err
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.nodes, id)
		c.spares = slices.DeleteFunc(c.spares, func(s harness.NodeID) bool { return s == id })
		return nil
	})
}

// Spares lists the added machines.
func (c *ReferenceCluster) Spares() []harness.NodeID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.spares)
}

// Wipe empties the disk of a dead node. After its next start the node joins as a new member.
func (c *ReferenceCluster) Wipe(ctx context.Context, id harness.NodeID) error {
	return c.withNodeLock(ctx, "wipe", id, func(n *node) error {
		if err := n.failIfInState(ctx, errInUse, stateRunning, statePaused); err != nil {
			return err
		}
		if _, err := n.shell().Script(ctx, `find "$1" -mindepth 1 -delete`, dataDir); err != nil {
			return err
		}
		if n.disk.HarmsFile() {
			n.disk = harness.DiskFault{}
		}
		n.wiped++
		n.args = c.joinArgs(n)
		return nil
	})
}
