package k8s

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"cartwheel/harness"
	"cartwheel/nemesis/inject"
)

// refreshInterval is the interval between checks for a replaced pod or container.
const refreshInterval = time.Second

func (c *Attached) trackPod(ctx context.Context, id harness.NodeID) {
	tick := time.NewTicker(refreshInterval)
	defer tick.Stop()

	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		err := c.withNodeLock(ctx, "follow", id, func(n *node) error {
			_, err := c.refreshNode(ctx, n)
			return err
		})
		if err != nil && ctx.Err() == nil {
			c.opts.Logger.Warn("pod was not tracked", "err", err)
		}
	}
}

// refreshNode updates the node's current process and network namespace, and returns its pod.
func (c *Attached) refreshNode(ctx context.Context, n *node) (corev1.Pod, error) {
	pod, err := c.opts.getPod(ctx, n.pod)
	status := c.workload.containerStatus(pod)
	_, id, _ := strings.Cut(status.ContainerID, "://")
	if err == nil {
		n.recordContainerEnd(pod, id == n.process.container && status.State.Running != nil)
	}
	if err != nil || status.State.Running == nil || pod.Status.PodIP == "" || id == "" ||
		id == n.process.container || n.exitHidden {
		return pod, err
	}

	h, err := c.ensureHelperOn(ctx, pod.Spec.NodeName)
	if err != nil {
		return pod, err
	}

	output, err := h.shell.Script(ctx, processScript, "find", id)
	if err != nil || output == "" { // the process has exited, but its status is stale
		return pod, err
	}

	c.savePreviousLog(ctx, n)
	found := parseProcess(output, id)
	network, err := h.shell.Script(ctx, helperScript, "enter", found.pid)
	if err == nil && (h != n.helper || network != n.networkPID) {
		err = c.adoptNewPodNetwork(ctx, n, pod, c.opts.podShell(h.pod, "nsenter", "-t", network, "-n"))
	}
	if err == nil {
		n.process, n.helper, n.networkPID, n.host = found, h, network, pod.Spec.NodeName
	}
	return pod, err
}

// recordContainerEnd notes whether the node's container ends by itself or with its pod, whichever
// comes first.
func (n *node) recordContainerEnd(pod corev1.Pod, running bool) {
	switch container := n.process.container; {
	case container == "":
	case n.podNetwork.Load().uid == string(pod.UID) && evictedByKubelet(pod):
		n.lastDeletedContainer = container // the kubelet says so only after it has ended the container
	case container == n.lastExitedContainer:
	case !n.podNetwork.Load().belongsTo(pod):
		n.lastDeletedContainer = container
	case !running:
		n.lastExitedContainer = container
	}
}

// evictedByKubelet reports whether the kubelet has ended a pod, as it does when its machine runs
// out of memory or disk space, or shuts down. The kubelet does not delete such a pod.
func evictedByKubelet(pod corev1.Pod) bool {
	c := podCondition(pod, corev1.DisruptionTarget)
	failed := pod.Status.Phase == corev1.PodFailed && pod.DeletionTimestamp == nil
	return pod.Status.Reason == "Evicted" ||
		c.Status == corev1.ConditionTrue && (failed || c.Reason == corev1.PodReasonTerminationByKubelet)
}

// belongsTo reports whether a pod owns this network, and is not terminating.
func (n *podNetwork) belongsTo(pod corev1.Pod) bool {
	return n.uid == string(pod.UID) && pod.DeletionTimestamp == nil && !evictedByKubelet(pod)
}

// adoptNewPodNetwork updates the rules and the clients' hosts file for a node's new network
// namespace.
func (c *Attached) adoptNewPodNetwork(ctx context.Context, n *node, pod corev1.Pod, in inject.Shell) error {
	address, err := podIPv4(pod)
	if err != nil {
		return err
	}
	to := &podNetwork{inject.Site{Address: address, Shell: in}, string(pod.UID)}
	if c.Network != nil {
		if err := c.Move(ctx, n.id, to.Site); err != nil {
			return err
		}
	}
	n.podNetwork.Store(to)
	return c.clients.setHostsEntry(ctx, n.pod, address)
}

// Probe leaves out the links of pods that are being replaced, since they have no network to test.
func (c *Attached) Probe(ctx context.Context, links []harness.Link) (map[harness.Link]bool, error) {
	before, err := c.currentNetworks(ctx)
	for try := 0; err == nil && try < 5; try++ {
		gone := func(id harness.NodeID) bool { return c.node(id) != nil && before[id] == nil }
		arrived, probeErr := c.Network.Probe(ctx,
			slices.DeleteFunc(slices.Clone(links), func(l harness.Link) bool { return gone(l.From) || gone(l.To) }))
		var after map[harness.NodeID]*podNetwork
		if after, err = c.currentNetworks(ctx); err == nil && maps.Equal(before, after) {
			return arrived, probeErr
		}
		before = after
	}
	return nil, errors.Join(errors.New("probe: the pods could not be located"), err)
}

// currentNetworks returns the networks of the nodes whose pods are neither replaced nor
// terminating.
func (c *Attached) currentNetworks(ctx context.Context) (map[harness.NodeID]*podNetwork, error) {
	all := map[harness.NodeID]*podNetwork{}
	for _, id := range c.ids {
		n := c.node(id)
		pod, err := c.opts.getPod(ctx, n.pod)
		if err != nil {
			return nil, err
		}
		if at := n.podNetwork.Load(); at.belongsTo(pod) {
			all[id] = at
		}
	}
	return all, nil
}
