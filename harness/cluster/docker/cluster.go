package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/client"
	"golang.org/x/sync/errgroup"

	"cartwheel/harness"
	"cartwheel/harness/runner/monitor"
	"cartwheel/nemesis/inject"
)

// A Cluster runs a store's nodes as pods on a Docker Engine. It can pause, kill and restart them,
// inject disk faults, skew clocks and fetch logs. It partitions and shapes links by the methods of
// [harness.Partitioner] and [harness.Shaper].
type Cluster struct {
	linkFaults // exports the partition and shaping methods of links
	links      *inject.Links
	kernel     func() kernelSupport // detects the kernel's features on the first call
	loop       powerLossDisks
	reach      diskReach
	clocks     nodeClocks
	tries      inject.HoldCounts

	opts   Options
	nodes  []harness.NodeID
	layout harness.Layout
	// createPods creates the pods, and returns them with the iptables backend that they use.
	createPods func(context.Context, *podFactory) (map[harness.NodeID]*pod, string, error)

	lifecycle chan struct{} // holds one token while Start or Stop works

	mu      sync.Mutex      // guards now
	running *runningCluster // nil unless started
}

type linkFaults interface {
	harness.Partitioner
	harness.Shaper
}

// runningCluster is the state that Start creates. Only the set of pods changes afterwards.
type runningCluster struct {
	cli             *client.Client
	releaseClaim    func()
	factory         *podFactory
	iptablesBackend string // "nft" or "legacy"
	tracers         tracerSidecars

	mu    sync.Mutex // guards the fields below; never held while blocking
	pods  map[harness.NodeID]*pod
	added []peer // nodes added after Start, in order of creation

	removedNodeLogs sync.Map // logs of removed nodes, by node
}

// pod returns the node's pod, nil if there is none.
func (r *runningCluster) pod(n harness.NodeID) *pod {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.pods[n]
}

var (
	_ harness.Cluster      = (*Cluster)(nil)
	_ harness.Partitioner  = (*Cluster)(nil)
	_ harness.Pauser       = (*Cluster)(nil)
	_ harness.Killer       = (*Cluster)(nil)
	_ harness.Shaper       = (*Cluster)(nil)
	_ harness.ClockSkewer  = (*Cluster)(nil)
	_ harness.DiskFaulter  = (*Cluster)(nil)
	_ harness.ThreadHolder = (*Cluster)(nil)
	_ harness.LogFetcher   = (*Cluster)(nil)
	_ harness.Capturer     = (*Cluster)(nil)
	_ harness.Resizer      = (*Cluster)(nil)
)

// New returns a cluster that is not started. Its error lists all invalid options.
func New(o Options) (*Cluster, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, fmt.Errorf("docker cluster: %w", err)
	}
	c := newCluster(o, cmp.Or(o.Project, &Project{}).Layout)
	c.createPods = c.startOwnPods
	return c, nil
}

// newCluster is New with options that are known to be good.
func newCluster(o Options, layout harness.Layout) *Cluster {
	c := &Cluster{opts: o, layout: layout, lifecycle: make(chan struct{}, 1)}
	for i := range o.Nodes {
		c.nodes = append(c.nodes, harness.NodeID(fmt.Sprintf("n%d", i+1)))
	}
	c.nodes = layout.NodesOr(c.nodes)
	c.kernel = sync.OnceValue(c.detectKernelSupport)
	c.links = inject.NewLinks(inject.Options{Members: c.nodes, Shapes: c.Shapes, Logger: o.Logger})
	c.linkFaults = c.links
	return c
}

// World is "docker".
func (c *Cluster) World() string { return "docker" }

// Nodes are n1, n2, and so on. Nodes with roles are named after their services.
func (c *Cluster) Nodes() []harness.NodeID { return append([]harness.NodeID(nil), c.nodes...) }

// Address is where clients reach the node. It is empty before Start and after Stop.
func (c *Cluster) Address(n harness.NodeID) string {
	_, p, err := c.pod(n)
	if err != nil {
		return ""
	}
	return p.Location.Load().Endpoint
}

// AdminAddress returns the address for the harness's own requests to the node: the published
// [Options.AdminPort] if there is one, or else the client address. It is empty before Start and
// after Stop.
func (c *Cluster) AdminAddress(n harness.NodeID) string {
	_, p, err := c.pod(n)
	if err != nil {
		return ""
	}
	at := p.Location.Load()
	return cmp.Or(at.Admin, at.Endpoint)
}

// Start removes what killed runs have left, builds the tools image if it is not there yet,
// and starts all pods at once. On an error it removes all that it made.
func (c *Cluster) Start(ctx context.Context) (err error) {
	if err := lock(ctx, c.lifecycle); err != nil {
		return fmt.Errorf("start: %w", err)
	}
	defer unlock(c.lifecycle)

	if _, err := c.runningState(); err == nil {
		return errors.New("start: the cluster is running already")
	}

	cli, err := connectEngine(ctx)
	if err != nil {
		return fmt.Errorf("start: %w", err)
	}

	begun := time.Now()
	r, err := c.launch(ctx, cli)
	if err != nil {
		_ = cli.Close()
		return fmt.Errorf("start: %w", err)
	}

	nodes := map[harness.NodeID]*inject.Node{}
	for n, p := range r.pods {
		nodes[n] = &p.Node
	}

	c.mu.Lock()
	c.running = r
	c.links.Start(r.iptablesBackend, nodes)
	c.mu.Unlock()

	c.opts.Logger.Info("cluster started",
		"run", c.opts.Run, "nodes", len(c.nodes), "backend", r.iptablesBackend, "took", time.Since(begun))
	return nil
}

// launch does the work of Start, given a connection to the engine.
func (c *Cluster) launch(ctx context.Context, cli *client.Client) (r *runningCluster, err error) {
	if done, err := clean(ctx, cli, Scope{}); err != nil {
		c.opts.Logger.Warn("stale runs not removed", "err", err)
	} else if done.Runs > 0 {
		c.opts.Logger.Info("stale runs removed",
			"runs", done.Runs, "containers", done.Containers, "released", done.Released)
	}

	labels, release, err := claimUnusedName(ctx, cli, c.opts.Run)
	if err != nil {
		return nil, err
	}
	if c.opts.Keep {
		labels[labelKept] = "true"
	}

	disks, removals := new(loopDisks), watchRemovals(ctx, cli)
	defer func() {
		if err != nil {
			// Clean up even if ctx was canceled.
			cleanupCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), runRemovalTimeout)
			defer cancel()
			err = errors.Join(err, removeRun(cleanupCtx, cli, c.opts.Run))
			disks.close()
			removals.close()
			release()
		}
	}()

	plan := &podFactory{cli: cli, opts: c.opts, links: c.links, labels: labels, removals: removals}
	plan.usesLoopDevices, plan.disks = c.loop.wanted.Load(), disks
	if plan.hostImage, err = c.opts.ensureToolsImage(ctx, cli); err != nil {
		return nil, err
	}
	if c.opts.Custom != nil { // a Go program, such as the reference store, raises its own limit
		if plan.ulimits, err = openFilesLimit(ctx, cli, plan.hostImage); err != nil {
			c.opts.Logger.Warn("limit of open files not read", "err", err)
		}
	}

	r = &runningCluster{cli: cli, releaseClaim: release, factory: plan}
	r.pods, r.iptablesBackend, err = c.createPods(ctx, plan)
	return r, err
}

// claimUnusedName is [Claim] for a run whose name no container or volume has. Those may belong to a
// kept cluster, or to a run whose lease cannot be seen from here.
func claimUnusedName(
	ctx context.Context, cli *client.Client, run string,
) (labels map[string]string, release func(), err error) {
	if labels, release, err = Claim(ctx, run); err != nil {
		return nil, nil, err
	}

	others, err := listObjects(ctx, cli, runFilter(run))
	if err == nil && len(others.containers)+len(others.volumes) > 0 {
		err = fmt.Errorf("another run is named %s: remove it with 'cartwheel clean --run %[1]s'", run)
	}
	if err != nil {
		release()
		return nil, nil, err
	}
	return labels, release, nil
}

// startOwnPods creates a network and starts the store's pods in it.
func (c *Cluster) startOwnPods(
	ctx context.Context, p *podFactory,
) (pods map[harness.NodeID]*pod, backend string, err error) {
	if _, err := p.cli.ImageInspect(ctx, c.opts.Image); err != nil {
		return nil, "", fmt.Errorf("image %s: %w", c.opts.Image, err)
	}
	p.network, p.subnet, err = createNetwork(ctx, p.cli, c.opts.Run, c.opts.Network, p.labels, c.opts.Project.subnet())
	if err != nil {
		return nil, "", err
	}
	if c.opts.Direct && !hasProxyInEnv() { // the rules for clients match the gateway either way
		local, err := inspectLocalNetwork(ctx, p.cli)
		p.clientsConnectDirectly = err == nil && local.bridges[p.network].Addr() == p.gateway()
	}
	for i, n := range c.nodes {
		self := peer{node: n, address: hostAddress(p.subnet, i)}
		if s := c.opts.Project.serviceOf(n); s != nil {
			self.address = c.opts.Project.address(p.subnet, s)
		}
		p.peers = append(p.peers, self)
	}

	switch pods, backend, err = p.startPods(ctx); {
	case err != nil:
	case c.opts.Project != nil:
		err = p.startProject(ctx, pods)
	case c.opts.restartsOnStartupExit():
		err = p.startWithRestarts(ctx, pods)
	}
	if err != nil {
		disconnectPods(pods)
	}
	return pods, backend, err
}

// Stop removes everything that Start created. It ignores the cancellation of ctx, and has its own
// timeout of 15 s.
func (c *Cluster) Stop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), runRemovalTimeout)
	defer cancel()

	if err := lock(ctx, c.lifecycle); err != nil {
		return fmt.Errorf("stop: %w", err)
	}
	defer unlock(c.lifecycle)

	r, err := c.runningState()
	if err != nil {
		return nil
	}

	r.tracers.close()
	c.clocks.close()
	if err := errors.Join(r.factory.replaceRemovedSidecars(ctx), removeRun(ctx, r.cli, c.opts.Run)); err != nil {
		// The cluster still counts as running, so that Stop can be tried again.
		return fmt.Errorf("stop: %w", err)
	}

	c.mu.Lock()
	c.running = nil
	c.mu.Unlock()

	r.factory.disks.close()
	r.factory.removals.close()
	r.releaseClaim()
	if err := c.links.Stop(ctx); err != nil {
		return fmt.Errorf("stop: %w", err)
	}
	if err := r.cli.Close(); err != nil {
		return fmt.Errorf("stop: %w", err)
	}
	c.opts.Logger.Info("cluster stopped", "run", c.opts.Run)
	return nil
}

// Logs writes the store's standard output and standard error, interleaved.
func (c *Cluster) Logs(ctx context.Context, n harness.NodeID, w io.Writer) error {
	return c.writeTimestampedLogs(ctx, n, monitor.StripTimestamps(w))
}

func (c *Cluster) writeTimestampedLogs(ctx context.Context, n harness.NodeID, w io.Writer) error {
	if logs, ok := c.removedNodeLogs(n); ok {
		_, err := w.Write(logs)
		return wrapError(err, "logs of %s", n)
	}

	r, p, err := c.pod(n)
	if err != nil {
		return fmt.Errorf("logs of %s: %w", n, err)
	}
	if _, err := w.Write(p.earlierLogs()); err != nil {
		return fmt.Errorf("logs of %s: %w", n, err)
	}
	if err := copyTimestampedLogs(ctx, r.cli, p.storeContainer(), container.LogsOptions{}, w); err != nil {
		return fmt.Errorf("logs of %s: %w", n, err)
	}
	return nil
}

// runningState returns the state of the running cluster, or [inject.ErrNotRunning].
func (c *Cluster) runningState() (*runningCluster, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running == nil {
		return nil, inject.ErrNotRunning
	}
	return c.running, nil
}

func (c *Cluster) pod(n harness.NodeID) (*runningCluster, *pod, error) {
	r, err := c.runningState()
	if err != nil {
		return nil, nil, err
	}
	p := r.pod(n)
	if p == nil {
		return nil, nil, fmt.Errorf("no node %s", n)
	}
	return r, p, nil
}

// forEachConcurrently calls f concurrently for all elements and joins the errors. One failure does
// not stop the other calls.
func forEachConcurrently[T any](over []T, f func(T) error) error {
	var eg errgroup.Group
	errs := make([]error, len(over))
	eg.SetLimit(32)
	for i, x := range over {
		eg.Go(func() error {
			errs[i] = f(x)
			return nil
		})
	}
	_ = eg.Wait() // errors are in errs
	return errors.Join(errs...)
}

// lock acquires a channel that is used as a lock. Unlike a mutex it may be held during engine
// calls, because ctx cancels the wait.
func lock(ctx context.Context, l chan struct{}) error {
	if err := ctx.Err(); err != nil {
		return err // select would choose at random if the lock is free too
	}
	select {
	case l <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func unlock(l chan struct{}) { <-l }
