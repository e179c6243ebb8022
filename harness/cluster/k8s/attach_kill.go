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

// patience bounds one wait for a new process. Other faults cannot heal meanwhile, and Kubernetes
// may be waiting for just that.
const patience = time.Minute

// turnPatience is the same where that is likely: the pod waits for another one.
const turnPatience = 5 * time.Second

// Kill ends the store's container by SIGKILL. Kubernetes learns of it only at Restart.
func (c *Attached) Kill(ctx context.Context, id harness.NodeID) error {
	return c.end(ctx, "kill", id, func(n *node) error { return n.signal(ctx, "KILL", dead) })
}

// Terminate sends SIGTERM, and SIGKILL to a store that takes long: it may wait for peers that it
// cannot reach.
func (c *Attached) Terminate(ctx context.Context, id harness.NodeID) error {
	if frozen, _ := c.Paused(ctx, id); frozen { // end meets the same errors
		return fmt.Errorf("terminate %s: %w", id, errFrozen)
	}
	return c.end(ctx, "terminate", id, func(n *node) error {
		if err := n.signal(ctx, "TERM", dead); !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
		return n.signal(ctx, "KILL", dead)
	})
}

// DeletePod has Kubernetes end the store, with its hooks and its grace period. The pod stays
// terminating until Restart.
func (c *Attached) DeletePod(ctx context.Context, id harness.NodeID) error {
	return c.end(ctx, "delete", id, func(n *node) error {
		return c.opts.Client.Delete(ctx, kube.Pods, n.pod)
	})
}

var errBudget = errors.New("the disruption budget is spent")

// Drain cordons the node's machine and evicts its pod, if the disruption budget allows it. All
// other pods stay there.
func (c *Attached) Drain(ctx context.Context, id harness.NodeID) (allowed bool, err error) {
	// A dry run first, so that the machine is not closed and opened at each try.
	err = c.on(ctx, "drain", id, func(n *node) (err error) {
		if allowed, err = c.opts.Client.Evict(ctx, n.pod, true); apierrors.IsNotFound(err) {
			return nil // its next pod has yet to come
		}
		return err
	})
	if !allowed {
		return false, err
	}
	err = c.end(ctx, "drain", id, func(n *node) error {
		if err := c.opts.Client.Cordon(ctx, c.opts.Run, n.host); err != nil {
			return err
		}
		n.cordoned = n.host
		if allowed, err := c.opts.Client.Evict(ctx, n.pod, false); allowed || err != nil {
			return err
		}
		return cmp.Or(c.uncordon(ctx, n), errBudget)
	})
	if errors.Is(err, errBudget) {
		return false, nil
	}
	return err == nil, err
}

// end holds a node's process, has it ended, and waits until it is dead.
func (c *Attached) end(ctx context.Context, what string, id harness.NodeID,
	how func(*node) error,
) error {
	return c.on(ctx, what, id, func(n *node) error {
		if !n.held {
			// A node that is dead without being held would come back amid the fault.
			if err := c.awaitProcess(ctx, n); err != nil {
				return err
			}
			if _, err := n.shell().Script(ctx, helperScript, "hold", n.process.pid); err != nil {
				return err
			}
			n.held = true
		}
		if err := how(n); err != nil {
			return err
		}
		return n.await(ctx, dead)
	})
}

// Restart lets Kubernetes see that the store has ended, and waits for its next process. A new pod
// is without the faults of the network for a moment, until Restart returns.
func (c *Attached) Restart(ctx context.Context, id harness.NodeID) error {
	return c.on(ctx, "restart", id, func(n *node) error {
		if n.held {
			if n.log.Len() < logMax {
				if err := c.presentLog(ctx, n, &n.log); err != nil {
					c.opts.Logger.Warn("log of an ended process lost", "node", id, "err", err)
				}
			}
			if _, err := n.shell().Script(ctx, helperScript, "release", n.process.pid); err != nil {
				return err
			}
			n.held = false
		}
		return errors.Join(c.awaitProcess(ctx, n), c.uncordon(ctx, n))
	})
}

// awaitProcess waits until the node lives, and clears the way for it.
func (c *Attached) awaitProcess(ctx context.Context, n *node) error {
	begun := time.Now()
	return kube.Await(ctx, func() (bool, error) {
		pod, err := c.follow(ctx, n)
		if err != nil {
			return false, err
		}
		if state, err := n.state(ctx); state != dead {
			return true, err
		}
		switch why, _ := waiting(pod); {
		case time.Since(begun) > patience:
			return false, fmt.Errorf("it has no process: %s",
				cmp.Or(why, "its machine shows none of its container"))
		case pod.UID == "" && time.Since(begun) > turnPatience && c.queued(ctx, n):
			return false, errors.New("its StatefulSet waits for an earlier pod")
		case condition(pod, corev1.PodScheduled).Status == corev1.ConditionFalse:
			return false, c.uncordon(ctx, n) // no other machine takes it
		case n.helper != nil && c.backsOff(pod) && c.workload.persistent && !c.queued(ctx, n):
			// A new pod comes at once, and with the node's data.
			return false, c.opts.Client.Delete(ctx, kube.Pods, n.pod)
		}
		return false, nil
	})
}

func (c *Attached) uncordon(ctx context.Context, n *node) (err error) {
	if n.cordoned == "" {
		return nil
	}
	if err = c.opts.Client.Uncordon(ctx, c.opts.Run, n.cordoned); err == nil {
		n.cordoned = ""
	}
	return err
}

// backsOff reports whether the store has ended for at least the second time in its pod. The kubelet
// then waits 10 s, and twice as long each time (doBackOff in pkg/kubelet/kuberuntime).
func (c *Attached) backsOff(pod corev1.Pod) bool {
	s := c.workload.status(pod)
	return pod.DeletionTimestamp == nil && s.RestartCount > 0 && s.State.Running == nil
}

// queued reports whether a new pod of the node would wait until earlier ones are ready.
func (c *Attached) queued(ctx context.Context, n *node) bool {
	earlier := c.workload.Pods[:slices.Index(c.workload.Pods, n.pod)]
	return !c.workload.parallel && slices.ContainsFunc(earlier, func(name string) bool {
		pod, err := c.opts.get(ctx, name)
		return err != nil || pod.DeletionTimestamp != nil ||
			condition(pod, corev1.PodReady).Status != corev1.ConditionTrue
	})
}
