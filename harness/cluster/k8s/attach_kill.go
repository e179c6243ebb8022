package k8s

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"cartwheel/harness"
	"cartwheel/harness/cluster/k8s/kube"
)

// processWaitLimit bounds one wait for a new process. Other faults cannot be healed during the
// wait, and Kubernetes may need them healed before it starts the pod.
const processWaitLimit = time.Minute

// earlierPodWaitLimit is the shorter limit for a pod that waits for an earlier pod of its
// StatefulSet to become ready.
const earlierPodWaitLimit = 5 * time.Second

// Kill sends SIGKILL to the store's container. The exit is hidden from Kubernetes until Restart.
func (c *Attached) Kill(ctx context.Context, id harness.NodeID) error {
	return c.stopProcessHidingExit(ctx, "kill", id,
		func(n *node) error { return n.signalAndWait(ctx, "KILL", stateDead) })
}

// Terminate sends SIGTERM, and SIGKILL after a timeout, because a graceful shutdown may wait for
// unreachable peers.
func (c *Attached) Terminate(ctx context.Context, id harness.NodeID) error {
	if frozen, _ := c.Paused(ctx, id); frozen { // c.end reports any error
		return fmt.Errorf("terminate %s: %w", id, errFrozen)
	}
	return c.stopProcessHidingExit(ctx, "terminate", id, func(n *node) error {
		if err := n.signalAndWait(ctx, "TERM", stateDead); !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
		return n.signalAndWait(ctx, "KILL", stateDead)
	})
}

// DeletePod deletes the node's pod, with its hooks and its grace period. The pod stays in the
// terminating state until Restart.
func (c *Attached) DeletePod(ctx context.Context, id harness.NodeID) error {
	return c.stopProcessHidingExit(ctx, "delete", id, func(n *node) error {
		return c.opts.Client.Delete(ctx, kube.Pods, n.pod)
	})
}

var errBudget = errors.New("the disruption budget is exhausted")

// Drain cordons the node's machine and evicts its pod, if the disruption budget allows it. It
// evicts no other pod.
func (c *Attached) Drain(ctx context.Context, id harness.NodeID) (allowed bool, err error) {
	// Start with a dry run, so that a refused attempt does not cordon and uncordon the machine.
	err = c.withNodeLock(ctx, "drain", id, func(n *node) (err error) {
		if allowed, err = c.opts.Client.Evict(ctx, n.pod, true); apierrors.IsNotFound(err) {
			return nil // the replacement pod does not exist yet
		}
		return err
	})
	if !allowed {
		return false, err
	}

	err = c.stopProcessHidingExit(ctx, "drain", id, func(n *node) error {
		if err := c.opts.Client.Cordon(ctx, c.opts.Run, n.host); err != nil {
			return err
		}
		n.cordonedMachine = n.host
		if allowed, err := c.opts.Client.Evict(ctx, n.pod, false); allowed || err != nil {
			return err
		}
		if err := c.uncordon(ctx, n); err != nil {
			return err
		}
		return errBudget
	})
	if errors.Is(err, errBudget) {
		return false, nil
	}
	return err == nil, err
}

// stopProcessHidingExit hides the exit of a node's process from Kubernetes, calls stop to end the
// process, and waits until it is dead.
func (c *Attached) stopProcessHidingExit(
	ctx context.Context, what string, id harness.NodeID, stop func(*node) error,
) error {
	return c.withNodeLock(ctx, what, id, func(n *node) error {
		if !n.exitHidden {
			// Wait for a live process first. Otherwise Kubernetes would restart the node during
			// the fault.
			if err := c.awaitProcess(ctx, n); err != nil {
				return err
			}
			if _, err := n.shell().Script(ctx, helperScript, "hold", n.process.pid); err != nil {
				return err
			}
			n.exitHidden = true
		}
		if err := stop(n); err != nil {
			return err
		}
		return n.awaitState(ctx, stateDead)
	})
}

// Restart reveals the store's exit to Kubernetes, and waits for the new process. A replacement pod
// briefly lacks the active network faults, until Restart returns.
func (c *Attached) Restart(ctx context.Context, id harness.NodeID) error {
	return c.withNodeLock(ctx, "restart", id, func(n *node) error {
		if n.exitHidden {
			if n.lastLoggedContainer = n.process.container; n.log.Len() < keptLogBytesMax {
				if err := c.copyCurrentLog(ctx, n, &n.log); err != nil {
					c.opts.Logger.Warn("log of a killed process was lost", "node", id, "err", err)
				}
			}
			if _, err := n.shell().Script(ctx, helperScript, "release", n.process.pid); err != nil {
				return err
			}
			n.exitHidden = false
		}
		return errors.Join(c.awaitProcess(ctx, n), c.uncordon(ctx, n))
	})
}

// awaitProcess waits until the node has a process. To speed that up, it may uncordon the node's
// machine, or delete a pod that is in back-off.
func (c *Attached) awaitProcess(ctx context.Context, n *node) error {
	begun := time.Now()
	return kube.Await(ctx, func() (bool, error) {
		pod, err := c.refreshNode(ctx, n)
		if err != nil {
			return false, err
		}
		if state, err := n.processState(ctx); state != stateDead {
			return true, err
		}

		switch why, _ := whyNotRunning(pod); {
		case time.Since(begun) > processWaitLimit:
			return false, fmt.Errorf("it has no process: %s",
				cmp.Or(why, "no process of its container is visible on its machine"))
		case pod.UID == "" && time.Since(begun) > earlierPodWaitLimit && c.waitsForEarlierPods(ctx, n):
			return false, errors.New("its StatefulSet waits for an earlier pod")
		case podCondition(pod, corev1.PodScheduled).Status == corev1.ConditionFalse:
			return false, c.uncordon(ctx, n) // no other machine can run the pod
		case n.helper != nil && c.isInCrashBackoff(pod) && c.workload.hasPersistentVolumes &&
			!c.waitsForEarlierPods(ctx, n):
			// A replacement pod starts without back-off, and keeps the node's volumes.
			return false, c.opts.Client.Delete(ctx, kube.Pods, n.pod)
		}
		return false, nil
	})
}

func (c *Attached) uncordon(ctx context.Context, n *node) (err error) {
	if n.cordonedMachine == "" {
		return nil
	}
	if err = c.opts.Client.Uncordon(ctx, c.opts.Run, n.cordonedMachine); err == nil {
		n.cordonedMachine = ""
	}
	return err
}

// isInCrashBackoff reports whether the store has ended for at least the second time in its pod. The
// kubelet then waits 10 s, and twice as long each time (doBackOff in pkg/kubelet/kuberuntime).
func (c *Attached) isInCrashBackoff(pod corev1.Pod) bool {
	s := c.workload.containerStatus(pod)
	return pod.DeletionTimestamp == nil && s.RestartCount > 0 && s.State.Running == nil
}

// waitsForEarlierPods reports whether a new pod of the node would wait until earlier ones are
// ready.
func (c *Attached) waitsForEarlierPods(ctx context.Context, n *node) bool {
	earlier := c.workload.Pods[:slices.Index(c.workload.Pods, n.pod)]
	return !c.workload.startsPodsInParallel && slices.ContainsFunc(earlier, func(name string) bool {
		pod, err := c.opts.getPod(ctx, name)
		return err != nil || pod.DeletionTimestamp != nil ||
			podCondition(pod, corev1.PodReady).Status != corev1.ConditionTrue
	})
}
