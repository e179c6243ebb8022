package k8s

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"cartwheel/harness/cluster/k8s/kube"
	"cartwheel/harness/optional"
)

var _ optional.Restorer = (*Attached)(nil)

const (
	restoreLimit = time.Minute
	// stableUptimeMin is how long a container must keep running to count as running.
	stableUptimeMin = 2 * time.Second
)

// Restore undoes all faults, even if ctx has ended. It fails unless our rules are gone and the
// store runs in every pod. No fault can be injected afterwards, and a second call does nothing.
func (c *Attached) Restore(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), restoreLimit)
	defer cancel()

	c.stopTracking()
	c.trackers.Wait()
	if len(c.helpers) == 0 {
		return nil
	}

	for _, h := range c.helpers {
		if restoreErr := h.stopAndUndoFaults(ctx); restoreErr != nil {
			err = errors.Join(err, fmt.Errorf("%w; to end them, replace the pods one at a time: %s",
				restoreErr, c.kubectlCommand("delete pod", c.podsOn(h)...)))
		}
	}

	clear(c.helpers)
	if c.Network == nil { // Start has failed, so there were no faults
		return err
	}

	return errors.Join(err, c.forEachNode(ctx, "restore", func(n *node) error {
		return errors.Join(c.uncordon(ctx, n), c.awaitRunning(ctx, n))
	}))
}

// podsOn lists the store's pods on a helper's machine.
func (c *Attached) podsOn(h *faultHelper) (pods []string) {
	for _, id := range c.ids {
		if n := c.node(id); n.helper == h {
			pods = append(pods, n.pod)
		}
	}
	return pods
}

// awaitRunning waits until Kubernetes has reported the same running container for stableUptimeMin.
func (c *Attached) awaitRunning(ctx context.Context, n *node) error {
	var container, why string
	var since time.Time
	err := kube.Await(ctx, func() (bool, error) {
		pod, err := c.opts.getPod(ctx, n.pod)
		if err != nil {
			why = cmp.Or(why, err.Error())
			return false, nil
		}
		var now string
		if now, why = c.runningContainer(n, pod); now == "" || now != container {
			container, since = now, time.Now()
		}
		return now != "" && time.Since(since) >= stableUptimeMin, nil
	})
	if err != nil {
		return fmt.Errorf("the store is down: %s; see '%s', and replace the pod with '%s'",
			cmp.Or(why, "it keeps restarting"), c.kubectlCommand("describe pod", n.pod),
			c.kubectlCommand("delete pod", n.pod))
	}
	return nil
}

// runningContainer returns the id of the store's container, or why it is not running.
func (c *Attached) runningContainer(n *node, pod corev1.Pod) (id, why string) {
	status := c.workload.containerStatus(pod)
	_, id, _ = strings.Cut(status.ContainerID, "://")
	// Kubernetes still reports a killed container as running just after it was released.
	killed := n.exitHidden && id == n.process.container
	if status.State.Running != nil && pod.DeletionTimestamp == nil && !killed {
		return id, ""
	}
	why, _ = whyNotRunning(pod)
	return "", cmp.Or(strings.TrimSpace(why), "its container has not been restarted")
}

// kubectlCommand formats a command for the user.
func (c *Attached) kubectlCommand(verb string, pods ...string) string {
	return fmt.Sprintf("kubectl -n %s %s %s", c.opts.Client.Namespace, verb, strings.Join(pods, " "))
}
