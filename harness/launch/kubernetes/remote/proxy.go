package remote

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/reference"
	"cartwheel/nemesis"
)

// A clusterProxy forwards the pod's calls to the real cluster, which the caller of [Serve] starts
// and stops.
type clusterProxy struct {
	controller controllerClient
	job        Job
	layout     atomic.Pointer[Layout]
	resizing   chan struct{} // holds a token while the layout is fetched
}

// Nemeses detect what a cluster supports by type assertions, so each kind of cluster has its own
// proxy type.
type (
	attachedClusterProxy struct{ *clusterProxy }
	ownClusterProxy      struct{ *clusterProxy }
)

var (
	_ nemesis.Evictor     = attachedClusterProxy{}
	_ ReferenceCluster    = ownClusterProxy{}
	_ harness.ClockSkewer = ownClusterProxy{}
)

func newClusterProxy(controller controllerClient, job Job) Cluster {
	p := &clusterProxy{controller: controller, job: job, resizing: make(chan struct{}, 1)}
	p.layout.Store(&job.Layout)
	if job.RunsReferenceStore {
		return ownClusterProxy{p}
	}
	return attachedClusterProxy{p}
}

// defaultCallTimeout bounds a call whose context has no deadline.
const defaultCallTimeout = 10 * time.Minute

// call waits for the answer even if ctx is cancelled meanwhile. Otherwise the healing of a fault
// could overtake its injection.
func (p *clusterProxy) call(ctx context.Context, q Call) (a Answer, err error) {
	if err := ctx.Err(); err != nil {
		return a, err
	}
	q.Limit = defaultCallTimeout
	if deadline, ok := ctx.Deadline(); ok {
		q.Limit = time.Until(deadline)
	}
	err = p.controller.Call("Home.Do", q, &a)
	return a, err
}

func (p *clusterProxy) callWithoutResult(ctx context.Context, q Call) error {
	_, err := p.call(ctx, q)
	return err
}

func (p *clusterProxy) World() string                   { return p.job.Backend }
func (p *clusterProxy) Nodes() []harness.NodeID         { return slices.Clone(p.job.Nodes) }
func (p *clusterProxy) Address(n harness.NodeID) string { return p.layout.Load().Address[n] }
func (p *clusterProxy) Shapes() []string                { return slices.Clone(p.job.Shapes) }
func (p *clusterProxy) Start(context.Context) error     { return nil }

// Stop restores attached pods while a failure can still become part of the verdict. The caller of
// [Serve] stops the cluster afterwards.
func (p *clusterProxy) Stop(ctx context.Context) error {
	return p.callWithoutResult(context.WithoutCancel(ctx), Call{Method: "Restore"})
}

func (p *clusterProxy) Refuses(kind string) error {
	if why := p.job.Refused[kind]; why != "" {
		return errors.New(why)
	}
	return nil
}

func (p *clusterProxy) Cut(ctx context.Context, fault string, links []harness.Link) error {
	return p.callWithoutResult(ctx, Call{Method: "Cut", Fault: fault, Links: links})
}

func (p *clusterProxy) Mend(ctx context.Context, fault string) error {
	return p.callWithoutResult(ctx, Call{Method: "Mend", Fault: fault})
}

func (p *clusterProxy) Dropped(ctx context.Context, fault string) (map[harness.Link]uint64, error) {
	a, err := p.call(ctx, Call{Method: "Dropped", Fault: fault})
	return a.Counts, err
}

func (p *clusterProxy) Probe(ctx context.Context, links []harness.Link) (map[harness.Link]bool, error) {
	a, err := p.call(ctx, Call{Method: "Probe", Links: links})
	return a.Arrived, err
}

func (p *clusterProxy) Shape(ctx context.Context, fault string, links []harness.Link, s harness.Shape) error {
	return p.callWithoutResult(ctx, Call{Method: "Shape", Fault: fault, Links: links, Shape: s})
}

func (p *clusterProxy) Unshape(ctx context.Context, fault string) error {
	return p.callWithoutResult(ctx, Call{Method: "Unshape", Fault: fault})
}

func (p *clusterProxy) Shaped(ctx context.Context, fault string) (map[harness.Link]uint64, error) {
	a, err := p.call(ctx, Call{Method: "Shaped", Fault: fault})
	return a.Counts, err
}

func (p *clusterProxy) Pause(ctx context.Context, n harness.NodeID) error {
	return p.callWithoutResult(ctx, Call{Method: "Pause", Node: n})
}

func (p *clusterProxy) Resume(ctx context.Context, n harness.NodeID) error {
	return p.callWithoutResult(ctx, Call{Method: "Resume", Node: n})
}

func (p *clusterProxy) Paused(ctx context.Context, n harness.NodeID) (bool, error) {
	a, err := p.call(ctx, Call{Method: "Paused", Node: n})
	return a.Yes, err
}

func (p *clusterProxy) Kill(ctx context.Context, n harness.NodeID) error {
	return p.callWithoutResult(ctx, Call{Method: "Kill", Node: n})
}

func (p *clusterProxy) Terminate(ctx context.Context, n harness.NodeID) error {
	return p.callWithoutResult(ctx, Call{Method: "Terminate", Node: n})
}

func (p *clusterProxy) Restart(ctx context.Context, n harness.NodeID) error {
	return p.callWithoutResult(ctx, Call{Method: "Restart", Node: n})
}

func (p *clusterProxy) Alive(ctx context.Context, n harness.NodeID) (bool, error) {
	a, err := p.call(ctx, Call{Method: "Alive", Node: n})
	return a.Yes, err
}

func (p *clusterProxy) Logs(ctx context.Context, n harness.NodeID, w io.Writer) error {
	a, err := p.call(ctx, Call{Method: "Logs", Node: n})
	if err == nil {
		_, err = w.Write(a.Log)
	}
	return err
}

func (p attachedClusterProxy) DeletePod(ctx context.Context, n harness.NodeID) error {
	return p.callWithoutResult(ctx, Call{Method: "DeletePod", Node: n})
}

func (p attachedClusterProxy) Drain(ctx context.Context, n harness.NodeID) (bool, error) {
	a, err := p.call(ctx, Call{Method: "Drain", Node: n})
	return a.Yes, err
}

func (p ownClusterProxy) AdminAddress(n harness.NodeID) string { return p.layout.Load().Admin[n] }
func (p ownClusterProxy) DiskFaults() []string                 { return slices.Clone(p.job.DiskFaults) }

func (p ownClusterProxy) Spares() []harness.NodeID { return slices.Clone(p.layout.Load().Spares) }

// Offset measures the clock in the pod, because the user's machine cannot reach the node.
func (p ownClusterProxy) Offset(ctx context.Context, n harness.NodeID) (time.Duration, error) {
	return docker.ClockOffset(func() (time.Time, error) { return reference.WallTime(ctx, p, n) })
}

func (p ownClusterProxy) Skew(ctx context.Context, n harness.NodeID, s harness.Skew) error {
	return p.callWithoutResult(ctx, Call{Method: "Skew", Node: n, Skew: s})
}

func (p ownClusterProxy) InjectDiskFault(ctx context.Context, n harness.NodeID, f harness.DiskFault) error {
	return p.callWithoutResult(ctx, Call{Method: "InjectDiskFault", Node: n, Disk: f})
}

func (p ownClusterProxy) HealDiskFault(ctx context.Context, n harness.NodeID) error {
	return p.callWithoutResult(ctx, Call{Method: "HealDiskFault", Node: n})
}

func (p ownClusterProxy) DiskFaultHits(ctx context.Context, n harness.NodeID) (uint64, error) {
	a, err := p.call(ctx, Call{Method: "DiskFaultHits", Node: n})
	return a.Count, err
}

func (p ownClusterProxy) Wipe(ctx context.Context, n harness.NodeID) error {
	return p.callWithoutResult(ctx, Call{Method: "Wipe", Node: n})
}

func (p ownClusterProxy) Add(ctx context.Context, n harness.NodeID) error {
	return p.callAndRefreshLayout(ctx, Call{Method: "Add", Node: n})
}

func (p ownClusterProxy) Remove(ctx context.Context, n harness.NodeID) error {
	return p.callAndRefreshLayout(ctx, Call{Method: "Remove", Node: n})
}

// callAndRefreshLayout makes a call that changes the layout, and fetches the new one.
func (p ownClusterProxy) callAndRefreshLayout(ctx context.Context, q Call) error {
	if err := p.callWithoutResult(ctx, q); err != nil {
		return err
	}
	p.resizing <- struct{}{}
	defer func() { <-p.resizing }()
	var now Layout
	if err := p.controller.Call("Home.Layout", true, &now); err != nil {
		return err
	}
	p.layout.Store(&now)
	return nil
}
