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
)

// An Attached cluster is a StatefulSet that runs already. It follows pods that are replaced,
// whoever does that. Stop leaves them running, with their own rules alone. It is started once.
type Attached struct {
	*cluster
	workload Workload
	since    time.Time
	helpers  map[string]*helper // by machine; guarded by mu

	following sync.WaitGroup
	unfollow  func()
}

// A guest is what an attached cluster knows of a node.
type guest struct {
	helper   *helper
	network  string       // the helper's process in the pod's network
	host     string       // the pod's machine
	held     bool         // the end of the process is hidden from Kubernetes
	cordoned string       // the machine that was closed for it
	log      bytes.Buffer // of processes that we have ended, up to logMax and one more
}

// logMax is how many bytes of a node's earlier logs are enough.
const logMax = 32 << 20

// Attach returns a cluster that is not started.
func Attach(o Options, w Workload) *Attached {
	return &Attached{
		cluster: newCluster(o, w.Pods), workload: w, helpers: map[string]*helper{},
		unfollow: func() {},
	}
}

// Address has the name of the node's pod, which only the pod of the clients can resolve. It stays
// the same when the pod is replaced.
func (c *Attached) Address(id harness.NodeID) string {
	if n := c.node(id); n != nil {
		return net.JoinHostPort(n.pod, strconv.Itoa(c.workload.Port))
	}
	return ""
}

// Refuses says why faults of a kind cannot be made, or nil.
func (c *Attached) Refuses(kind string) error {
	if c.workload.dualStack && (kind == "partition" || kind == "packet") {
		return errors.New("the pods also have IPv6 addresses, by which packets would avoid the fault")
	}
	return nil
}

// Start brings the helpers and the pod for clients.
func (c *Attached) Start(ctx context.Context) error {
	if c.clients != nil {
		return errStarted
	}
	c.since = time.Now()
	err := c.createClients(ctx, "cartwheel-clients-of-"+c.workload.Name)
	if err == nil {
		_, err = c.opts.await(ctx, c.clients.pod)
	}
	if err == nil {
		err = c.onAll(ctx, "attach to", func(n *node) error { return c.awaitProcess(ctx, n) })
	}
	if err == nil {
		err = c.connect(ctx, c.workload.Port, 0)
	}
	if err != nil {
		return errors.Join(err, c.Stop(ctx))
	}
	ctx, c.unfollow = context.WithCancel(context.WithoutCancel(ctx))
	for _, id := range c.ids {
		c.following.Go(func() { c.keepFollowing(ctx, id) })
	}
	return nil
}

// Stop undoes all faults and removes our pods, even if ctx has ended.
func (c *Attached) Stop(ctx context.Context) error {
	return errors.Join(c.Restore(ctx), c.cluster.Stop(ctx))
}

// Logs writes what the node has printed since Start. It lacks processes that others have ended.
func (c *Attached) Logs(ctx context.Context, id harness.NodeID, w io.Writer) error {
	return c.on(ctx, "logs of", id, func(n *node) error {
		if _, err := w.Write(n.log.Bytes()); err != nil {
			return err
		}
		return c.presentLog(ctx, n, w)
	})
}

func (c *Attached) presentLog(ctx context.Context, n *node, w io.Writer) error {
	return c.opts.copyLog(ctx, n.pod,
		kube.LogOptions{Container: c.workload.Container, Since: c.since}, w)
}
