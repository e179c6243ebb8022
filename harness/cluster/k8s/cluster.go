package k8s

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"cartwheel/harness"
	"cartwheel/harness/cluster/k8s/kube"
	"cartwheel/nemesis/inject"
)

// Options configure a cluster. All fields are required.
type Options struct {
	Client  *kube.Client
	Run     kube.Run
	Tools   kube.Image // built from [docker.ToolsImage], with [kube.Program]
	Clients kube.Image // any image with [kube.Program]
	Logger  *slog.Logger
}

// A baseCluster is what [ReferenceCluster] and [Attached] have in common.
type baseCluster struct {
	*inject.Network // nil before Start
	opts            Options
	ids             []harness.NodeID
	clients         *clientPod // nil unless started

	mu    sync.Mutex // guards nodes; never held while waiting
	nodes map[harness.NodeID]*node
}

// A node is one member of the store's cluster.
type node struct {
	id         harness.NodeID
	pod        string
	lock       chan struct{} // lock for inspecting or changing the node's process
	podNetwork atomic.Pointer[podNetwork]

	// Guarded by lock.
	process           processIdentity
	ownNodeState      // used by Own
	attachedNodeState // used by Attached
}

// A podNetwork is the network of a node's pod.
type podNetwork struct {
	inject.Site
	uid string // of the pod
}

func (n *node) shell() inject.Shell { return n.podNetwork.Load().Shell }

var errStarted = errors.New("the cluster is running already")

func newBaseCluster(o Options, pods []string) *baseCluster {
	c := &baseCluster{opts: o, nodes: map[harness.NodeID]*node{}}
	for i, pod := range pods {
		id := harness.NodeID(fmt.Sprintf("n%d", i+1))
		c.ids, c.nodes[id] = append(c.ids, id), newNode(id, pod)
	}
	return c
}

func newNode(id harness.NodeID, pod string) *node {
	return &node{id: id, pod: pod, lock: make(chan struct{}, 1)}
}

// statefulSetPodNames names the pods of a StatefulSet.
func statefulSetPodNames(set string, first, count int) (pods []string) {
	for i := range count {
		pods = append(pods, fmt.Sprintf("%s-%d", set, first+i))
	}
	return pods
}

// World is "k8s".
func (c *baseCluster) World() string { return "k8s" }

// Nodes are n1, n2 and so on, in the order of the StatefulSet's pods.
func (c *baseCluster) Nodes() []harness.NodeID { return slices.Clone(c.ids) }

// node returns nil if there is none of that name.
func (c *baseCluster) node(id harness.NodeID) *node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[id]
}

// withNodeLock calls do with the node's lock held.
func (c *baseCluster) withNodeLock(ctx context.Context, what string, id harness.NodeID, do func(*node) error) error {
	n := c.node(id)
	if n == nil {
		return fmt.Errorf("%s %s: there is no such node", what, id)
	}

	var err error
	select {
	case n.lock <- struct{}{}:
		err = do(n)
		<-n.lock
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("%s %s (pod %s): %w", what, id, n.pod, err)
	}
	return nil
}

// forEachNode calls [baseCluster.withNodeLock] for all nodes concurrently.
func (c *baseCluster) forEachNode(ctx context.Context, what string, do func(*node) error) error {
	errs := make([]error, len(c.ids))
	var all sync.WaitGroup
	for i, id := range c.ids {
		all.Go(func() { errs[i] = c.withNodeLock(ctx, what, id, do) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// installFilterRules installs the packet filter rules on all nodes.
func (c *baseCluster) installFilterRules(ctx context.Context, port, adminPort int) (err error) {
	o := inject.NetworkOptions{
		Port: port, AdminPort: adminPort, ProbeConnection: c.clients.sendConnectProbe, Logger: c.opts.Logger,
	}
	if o.Clients, err = c.opts.awaitPodRunning(ctx, c.clients.pod); err != nil {
		return err
	}
	for _, id := range c.ids {
		o.Sites = append(o.Sites, c.node(id).podNetwork.Load().Site)
	}
	c.Network, err = inject.NewNetwork(ctx, o)
	return err
}

// address returns the IP address of a node's pod, or the zero value if it has none.
func (c *baseCluster) address(id harness.NodeID) netip.Addr {
	if n := c.node(id); n != nil && n.podNetwork.Load() != nil {
		return n.podNetwork.Load().Address
	}
	return netip.Addr{}
}

// Stop removes everything that the run has created, even if ctx has ended.
func (c *baseCluster) Stop(ctx context.Context) error {
	if c.Network != nil {
		c.Close()
	}
	if c.clients != nil {
		c.clients.shell.Close()
	}
	for _, n := range c.nodes {
		if n.podNetwork.Load() != nil {
			n.shell().Close()
		}
	}
	return c.opts.Client.Remove(ctx, c.opts.Run)
}
