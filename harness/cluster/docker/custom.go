package docker

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/nemesis/inject"
)

var (
	_ optional.PeerAddresser = (*thirdPartyCluster)(nil)
	_ optional.HostNamer     = (*thirdPartyCluster)(nil)
)

// Custom configures a third-party image. Its store runs as the image specifies, with a writable
// root file system and the engine's default capabilities. The members arguments are those of
// [Options.Command].
type Custom struct {
	User          string // default: the image's
	PauseMainOnly bool   // pause only the container's main process
	Entrypoint    func(n harness.NodeID, members map[harness.NodeID]string) []string
	Env           func(n harness.NodeID, members map[harness.NodeID]string) []string
	// Files returns the files to put into the container, by path.
	Files func(n harness.NodeID, members map[harness.NodeID]string) map[string]string
	// Ready returns a command for a node's container that exits with 0 once the store is serving.
	Ready func(n harness.NodeID, members map[harness.NodeID]string) []string
	// Once are commands that run in order in the first node's container when all nodes are ready.
	// A command that fails is retried for a while, see [harness.ErrSetup].
	Once []func(n harness.NodeID, members map[harness.NodeID]string) []string
	// Joining has the Command and Custom for a node that joins a running store. They receive the
	// current members plus the new node. Default: no node can join.
	Joining *Options
	// RestartFor is how long nodes that exit are started again, until they first listen. Default:
	// such an exit fails the start.
	RestartFor time.Duration
}

// Pods returns a cluster that is not started. If [Options.Custom] is set, the cluster has only the
// methods that work for a third-party store.
func Pods(o Options) (harness.Cluster, error) {
	c, err := New(o)
	if err != nil || o.Custom == nil {
		return c, err
	}
	custom := &thirdPartyCluster{thirdPartyCapabilities: c, cluster: c, thirdPartyDisks: disksOfStartedNodes(c, o.Data)}
	custom.once = setupRunner{
		steps: len(o.Custom.Once), run: custom.runSetupCommand, listening: custom.allNodesListen,
		busy: make(chan struct{}, 1),
	}

	custom.polls.busy = make(chan struct{}, 1)
	custom.children = map[harness.NodeID]*childWatcher{}
	for _, n := range c.nodes {
		custom.children[n] = &childWatcher{busy: make(chan struct{}, 1)}
	}
	return custom, nil
}

// thirdPartyCluster is a cluster that runs a third-party store.
type thirdPartyCluster struct {
	thirdPartyCapabilities
	thirdPartyDisks
	cluster  *Cluster
	once     setupRunner
	polls    pollSidecar
	children map[harness.NodeID]*childWatcher // of the initial nodes
}

// Ready checks that a node is serving. The first time that all nodes are ready, it runs the
// commands of [Custom.Once], which the store may need before it can serve clients.
func (c *thirdPartyCluster) Ready(ctx context.Context, n harness.NodeID) error {
	if err := c.checkServing(ctx, n); err != nil {
		return err
	}

	err := c.once.runRemaining(ctx, func() error {
		for _, other := range c.cluster.nodes {
			if other == n {
				continue
			}
			if err := c.checkServing(ctx, other); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return c.cluster.syncDiskAfterSetup(ctx, n)
}

// Stop removes everything that Start made.
func (c *thirdPartyCluster) Stop(ctx context.Context) error {
	c.once.close()
	c.polls.close()
	if err := c.thirdPartyCapabilities.Stop(ctx); err != nil {
		return err
	}

	for _, w := range c.children {
		w.close()
	}
	return nil
}

// checkServing checks that a node's container is running and that its readiness command succeeds.
func (c *thirdPartyCluster) checkServing(ctx context.Context, n harness.NodeID) error {
	r, p, err := c.cluster.pod(n)
	if err != nil {
		return err
	}
	if err := checkStillRunning(ctx, r.cli, p.storeContainer()); err != nil {
		return err
	}

	custom := c.cluster.opts.Custom
	if !slices.Contains(c.cluster.nodes, n) {
		custom = custom.Joining.Custom
	}

	command := custom.Ready(n, r.peerAddresses())
	if len(command) == 0 || c.Layout().IsBackend(n) {
		return wrapError(r.factory.runHealthCheck(ctx, r.factory.opts.Project.serviceOf(n), p.storeContainer()),
			"%s is not ready", n)
	}

	output, status, err := c.Poll(ctx, n, command)
	if err == nil && status != 0 {
		err = &inject.ExitError{Command: command[0], Status: status, Stderr: output}
	}
	return wrapError(err, "%s is not ready", n)
}

// runSetupCommand runs a command of Once in the first node's container.
func (c *thirdPartyCluster) runSetupCommand(ctx context.Context, step int) (string, int, error) {
	r, err := c.cluster.runningState()
	if err != nil {
		return "", 0, err
	}
	first := c.cluster.nodes[0]
	return c.Exec(ctx, first, c.cluster.opts.Custom.Once[step](first, r.factory.peerAddresses()))
}

// allNodesListen reports whether all nodes have opened the port for clients.
func (c *thirdPartyCluster) allNodesListen(ctx context.Context) bool {
	return !slices.ContainsFunc(c.cluster.nodes, func(n harness.NodeID) bool {
		_, p, err := c.cluster.pod(n)
		if err != nil {
			return true
		}
		sockets, _ := p.clientPortSockets(ctx)
		return len(sockets) == 0
	})
}

// Exec runs a command in a node's container, and returns its output and its exit status.
func (c *thirdPartyCluster) Exec(ctx context.Context, n harness.NodeID, command []string) (string, int, error) {
	return c.cluster.exec(ctx, n, command)
}

// Inside returns the host:port at which other nodes reach the node.
func (c *thirdPartyCluster) Inside(n harness.NodeID) string {
	r, err := c.cluster.runningState()
	if err != nil {
		return ""
	}
	return r.peerAddresses()[n]
}

// HostNames returns the names that a compose file gives the node.
func (c *thirdPartyCluster) HostNames(n harness.NodeID) []string {
	if s := c.cluster.opts.Project.serviceOf(n); s != nil {
		return s.Aliases
	}
	return nil
}

// Terminate sends the stop signal and kills the store after a timeout, like "docker stop". A
// third-party store may wait forever for peers that it cannot reach.
func (c *thirdPartyCluster) Terminate(ctx context.Context, n harness.NodeID) error {
	return terminateOrKill(ctx, c.thirdPartyCapabilities, n)
}

func terminateOrKill(ctx context.Context, nodes harness.Killer, n harness.NodeID) error {
	err := nodes.Terminate(ctx, n)
	if errors.Is(err, errStillRuns) {
		return nodes.Kill(ctx, n)
	}
	return err
}

func (p *podFactory) pausesOnlyMainProcess() bool {
	return p.opts.Custom != nil && p.opts.Custom.PauseMainOnly
}

// applyCustomOptions applies [Options.Custom] to the recipe of a store's container.
func (p *podFactory) applyCustomOptions(self peer, s containerSpec) containerSpec {
	custom := p.opts.Custom
	if custom == nil {
		return s
	}

	members := p.peerAddresses()
	s.config.User = ""
	s.host.ReadonlyRootfs, s.host.CapDrop, s.host.SecurityOpt = false, nil, nil
	s = p.withServiceSpec(self, s)
	s.config.User = cmp.Or(custom.User, s.config.User)
	s.config.Env = append(s.config.Env, custom.Env(self.node, members)...)
	if custom.Entrypoint != nil {
		s.config.Entrypoint = custom.Entrypoint(self.node, members)
	}
	return s
}

// copyCustomFiles copies [Custom.Files] into a container before it starts.
func (p *podFactory) copyCustomFiles(ctx context.Context, self peer, id string) error {
	if p.opts.Custom == nil {
		return nil
	}
	files := p.opts.Custom.Files(self.node, p.peerAddresses())
	var copies []Copy
	for _, path := range slices.Sorted(maps.Keys(files)) {
		copies = append(copies, Copy{Target: path, Content: files[path], Mode: 0o666})
	}
	return p.copyInto(ctx, id, copies)
}
