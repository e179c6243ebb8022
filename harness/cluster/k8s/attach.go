package k8s

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strconv"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/k8s/kube"
	"cartwheel/harness/runner/monitor"
)

// An Attached cluster is a StatefulSet that is already running. It tracks pods that are replaced,
// by us or by anyone else. Stop leaves the pods running, without our rules. It can be started only
// once.
type Attached struct {
	*baseCluster
	workload Workload
	since    time.Time
	helpers  map[string]*faultHelper // by machine; guarded by mu

	trackers     sync.WaitGroup
	stopTracking func()
}

// An attachedNodeState holds the state of a node in an attached cluster.
type attachedNodeState struct {
	helper              *faultHelper
	networkPID          string       // pid of a helper process in the pod's network namespace
	host                string       // the pod's machine
	exitHidden          bool         // the process's exit is hidden from Kubernetes
	cordonedMachine     string       // the machine that was cordoned to drain this pod
	log                 bytes.Buffer // logs of earlier processes; grows until it exceeds keptLogBytesMax
	lastLoggedContainer string       // the last container whose log is in log

	// the last container that ended by itself, and the last whose pod was deleted while it ran
	lastExitedContainer, lastDeletedContainer string
}

// keptLogBytesMax limits the bytes of log that are kept from a node's earlier processes.
const keptLogBytesMax = 32 << 20

// Attach returns a cluster that is not started.
func Attach(o Options, w Workload) *Attached {
	return &Attached{
		baseCluster: newBaseCluster(o, w.Pods), workload: w, helpers: map[string]*faultHelper{},
		stopTracking: func() {},
	}
}

// Address returns the pod's name and the client port. Only the client pod can resolve that name.
// It stays the same when the pod is replaced.
func (c *Attached) Address(id harness.NodeID) string {
	if n := c.node(id); n != nil {
		return net.JoinHostPort(n.pod, strconv.Itoa(c.workload.Port))
	}
	return ""
}

// Refuses returns why the pods do not support a kind of fault, or nil if they do.
func (c *Attached) Refuses(kind string) error {
	if c.workload.dualStack && (kind == "partition" || kind == "packet") {
		return errors.New("the pods have IPv6 addresses, and network faults apply only to IPv4")
	}
	return nil
}

// Start creates the helper pods and the client pod, and installs the rules.
func (c *Attached) Start(ctx context.Context) error {
	if c.clients != nil {
		return errStarted
	}

	c.since = time.Now()
	err := c.createClientPod(ctx, "cartwheel-clients-of-"+c.workload.Name)
	if err == nil {
		_, err = c.opts.awaitPodRunning(ctx, c.clients.pod)
	}
	if err == nil {
		err = c.forEachNode(ctx, "attach to", func(n *node) error { return c.awaitProcess(ctx, n) })
	}
	if err == nil {
		err = c.installFilterRules(ctx, c.workload.Port, 0)
	}
	if err != nil {
		return errors.Join(err, c.Stop(ctx))
	}

	ctx, c.stopTracking = context.WithCancel(context.WithoutCancel(ctx))
	for _, id := range c.ids {
		c.trackers.Go(func() { c.trackPod(ctx, id) })
	}
	return nil
}

// Stop undoes all faults and removes our pods, even if ctx has ended.
func (c *Attached) Stop(ctx context.Context) error {
	return errors.Join(c.Restore(ctx), c.baseCluster.Stop(ctx))
}

// Logs writes the node's output since Start. It omits that of pods which others have deleted.
func (c *Attached) Logs(ctx context.Context, id harness.NodeID, w io.Writer) error {
	return c.copyTimestampedLogs(ctx, id, monitor.StripTimestamps(w))
}

func (c *Attached) copyTimestampedLogs(ctx context.Context, id harness.NodeID, w io.Writer) error {
	return c.withNodeLock(ctx, "logs of", id, func(n *node) error {
		if _, err := w.Write(n.log.Bytes()); err != nil {
			return err
		}
		return c.copyCurrentLog(ctx, n, w)
	})
}

func (c *Attached) copyCurrentLog(ctx context.Context, n *node, w io.Writer) error {
	return c.opts.copyLog(ctx, n.pod,
		kube.LogOptions{Container: c.workload.Container, Since: c.since, Timestamps: true}, w)
}
