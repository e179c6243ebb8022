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
	"cartwheel/harness/runner/monitor"
	"cartwheel/nemesis/inject"
)

// attachedCluster is a cluster of third-party containers. Unlike our pods they lose their network
// when they exit, may return at other addresses, and must be left as they were found.
type attachedCluster struct {
	*Cluster
	local             localNetwork     // this machine's addresses at the time of Attach
	containers        []userContainer  // the containers at the time of Attach, in node order
	commonNetwork     string           // ID of a network that all nodes are on
	sharedNetworks    map[string]bool  // IDs of the networks that at least two nodes are on
	unsupportedFaults map[string]error // unsupported kinds of fault, with the reasons
	untracedReason    error            // why the nodes' processes must not be traced

	forceRelay bool   // use a relay even if clients could connect directly
	relay      *relay // nil if there is none; only Start writes it
}

// Refuses returns the reason why a kind of fault cannot be injected, or nil.
func (c *attachedCluster) Refuses(kind string) error {
	if err := c.unsupportedFaults[kind]; err != nil {
		return err
	}

	if f := (harness.Fault{Kind: kind}); f.Does(harness.TracesCalls) {
		if c.untracedReason != nil {
			return c.untracedReason
		}
		if err := c.unsupportedFaults["kill"]; err != nil && f.Does(harness.KillsNodes) {
			return err
		}
	}
	return c.Cluster.Refuses(kind)
}

// startSidecars gives each node a sidecar. It changes nothing else until all sidecars exist, so if
// two runs want the same nodes, the second fails without side effects.
func (c *attachedCluster) startSidecars(ctx context.Context, p *podFactory) (map[harness.NodeID]*pod, string, error) {
	local, err := inspectLocalNetwork(ctx, p.cli)
	if err != nil {
		return nil, "", err
	}

	var mu sync.Mutex
	pods := map[harness.NodeID]*pod{}
	for _, n := range c.nodes {
		p.peers = append(p.peers, peer{node: n})
	}

	_, _, err = p.startEachPeer(ctx, func(ctx context.Context, self peer) (*pod, string, error) {
		nodePod, err := c.startSidecar(ctx, p, local, self.node)
		if err == nil {
			mu.Lock()
			defer mu.Unlock()
			pods[self.node] = nodePod
		}
		return nodePod, "", err
	})
	if err != nil {
		return nil, "", err
	}

	p.opts.Capture, p.captureDevice = c.captureFilterAndDevice(pods)
	r := &runningCluster{cli: p.cli, factory: p, pods: pods}
	if err := c.startRelay(ctx, r); err != nil {
		disconnectPods(pods)
		return nil, "", err
	}

	locate := func(n harness.NodeID) *inject.Location { return pods[n].Location.Load() }
	_, backend, err := p.startEachPeer(ctx, func(ctx context.Context, self peer) (*pod, string, error) {
		backend, err := p.installRulesAndCapture(ctx, self, pods[self.node], locate)
		return pods[self.node], backend, err
	})
	if err != nil {
		disconnectPods(pods)
	}
	return pods, backend, err
}

// startRelay makes a relay if clients need one.
func (c *attachedCluster) startRelay(ctx context.Context, r *runningCluster) (err error) {
	c.relay = nil
	need := c.forceRelay
	for _, p := range r.pods {
		need = need || p.Location.Load().Endpoint == ""
	}

	if !need {
		return nil
	}
	if c.relay, err = r.factory.startRelay(ctx, c.nodes, c.commonNetwork); errors.Is(err, errPortNotPublished) {
		c.relay, err = r.factory.startRelay(ctx, c.nodes, c.commonNetwork)
	}
	if err != nil {
		return err
	}

	for n, p := range r.pods {
		p.Location.Store(c.clientLocation(n, p.Location.Load()))
	}
	return r.updateRelay(ctx, c.relay, c.commonNetwork)
}

// clientLocation returns the location at which clients reach a node: through the relay if they need
// it.
func (c *attachedCluster) clientLocation(n harness.NodeID, at *inject.Location) *inject.Location {
	if c.relay == nil || at.Endpoint != "" && !c.forceRelay {
		return at
	}
	return c.relay.relayedLocation(n, at)
}

// sidecarName is unique to a network namespace, so the name is a lock on that namespace's rules.
func sidecarName(owner string) string { return "cartwheel-attached-" + owner[:12] }

// startSidecar starts a node's sidecar, which changes nothing yet.
func (c *attachedCluster) startSidecar(
	ctx context.Context, p *podFactory, local localNetwork, n harness.NodeID,
) (*pod, error) {
	id := c.containerID(n)
	now, err := inspectContainer(ctx, p.cli, id)
	if err != nil {
		return nil, err
	}
	if err := checkAttachable([]userContainer{now}); err != nil {
		return nil, err
	}
	nodePod := &pod{busy: make(chan struct{}, 1), stopSignal: now.stopSignal}
	nodePod.storeID.Store(id)
	p.removals.expect(expectedContainer{id: id, name: now.name, node: n})
	sidecar := p.toolboxSpec(container.NetworkMode("container:" + now.networkOwner))
	sidecar.name = sidecarName(now.networkOwner)
	sidecar.config.Labels = map[string]string{labelAttached: id, labelInitialState: now.state}
	nodePod.host, err = p.createContainer(ctx, peer{node: n}, "companion", sidecar)
	if errdefs.IsConflict(err) {
		other, err := inspectContainer(ctx, p.cli, sidecarName(now.networkOwner))
		return nil, errors.Join(now.alreadyAttachedError(other.labels), err)
	}
	if err != nil {
		return nil, err
	}
	if err := p.startContainer(ctx, nodePod.host); err != nil {
		return nil, fmt.Errorf("sidecar of %s: %w", now.name, err)
	}
	nodePod.connect(p.cli)

	port, err := c.nodePort(ctx, n, nodePod)
	if err != nil {
		nodePod.Disconnect()
		return nil, err
	}
	nodePod.Location.Store(local.location(now, c.sharedNetworks, port))
	return nodePod, nil
}

// errAlreadyAttached means that another run has attached to a node.
var errAlreadyAttached = errors.New("another run is attached to it")

// alreadyAttachedError returns an error that names the run attached to c, given the labels of its
// sidecar.
func (c userContainer) alreadyAttachedError(sidecar map[string]string) error {
	remedy := "wait for it to finish, or stop it and run 'cartwheel clean --run " + sidecar[labelRun] + "'"
	if IsOrphaned(sidecar) {
		remedy = "it is gone, and 'cartwheel clean' says what keeps it from being removed"
	}
	return fmt.Errorf("%s: %w: %s, process %s on %s; %s",
		c.name, errAlreadyAttached, sidecar[labelRun], sidecar[labelPid], sidecar[labelMachine], remedy)
}

// checkNotAttached returns an error for each node that a live run is attached to. A run that
// attaches concurrently is detected later, when sidecars are created.
func checkNotAttached(nodes, all []userContainer) error {
	var errs []error
	for _, u := range nodes {
		if c, held := u.findSidecar(all); held && !IsOrphaned(c.labels) {
			errs = append(errs, u.alreadyAttachedError(c.labels))
		}
	}
	return errors.Join(errs...)
}

// hasAbandonedSidecar reports whether a run that is gone was attached to one of the nodes.
func hasAbandonedSidecar(nodes, all []userContainer) bool {
	return slices.ContainsFunc(nodes, func(u userContainer) bool {
		c, held := u.findSidecar(all)
		return held && IsOrphaned(c.labels)
	})
}

// findSidecar returns the sidecar in c's network namespace, if there is one.
func (c userContainer) findSidecar(all []userContainer) (userContainer, bool) {
	for _, other := range all {
		if other.name == sidecarName(c.networkOwner) {
			return other, true
		}
	}
	return userContainer{}, false
}

func (c *attachedCluster) containerID(n harness.NodeID) string {
	return c.containers[slices.Index(c.nodes, n)].id
}

// Logs writes what the node has printed since the sidecar was created. If that is nothing, it
// writes the last lines, which may explain why the node does not serve.
func (c *attachedCluster) Logs(ctx context.Context, n harness.NodeID, w io.Writer) error {
	return c.writeTimestampedLogs(ctx, n, monitor.StripTimestamps(w))
}

func (c *attachedCluster) writeTimestampedLogs(ctx context.Context, n harness.NodeID, w io.Writer) error {
	r, p, err := c.pod(n)
	if err != nil {
		return fmt.Errorf("logs of %s: %w", n, err)
	}

	sidecar, err := r.cli.ContainerInspect(ctx, p.host)
	written := countingWriter{to: w}
	if err == nil {
		err = copyTimestampedLogs(ctx, r.cli, p.storeContainer(),
			container.LogsOptions{Since: sidecar.Created}, &written)
	}
	if err == nil && written.n == 0 {
		err = copyTimestampedLogs(ctx, r.cli, p.storeContainer(), container.LogsOptions{Tail: logTailLines}, w)
	}
	return wrapError(err, "logs of %s", n)
}

type countingWriter struct {
	to io.Writer
	n  int64
}

func (c *countingWriter) Write(p []byte) (int, error) {
	n, err := c.to.Write(p)
	c.n += int64(n)
	return n, err
}
