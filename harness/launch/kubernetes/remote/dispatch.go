package remote

import (
	"bytes"
	"context"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/harness/reference"
	"cartwheel/nemesis"
)

// A Cluster supports the faults that every run in a pod can use. It also implements either
// [ReferenceCluster] or [nemesis.Evictor].
type Cluster interface {
	harness.Cluster
	harness.Partitioner
	harness.Shaper
	harness.Pauser
	harness.Killer
	harness.LogFetcher
}

// ReferenceCluster is the additional interface of a cluster that runs the reference store.
type ReferenceCluster interface {
	reference.AdminAddresser
	harness.DiskFaulter
	harness.Resizer
	Skew(ctx context.Context, n harness.NodeID, s harness.Skew) error
}

// jobWithClusterInfo collects the results of the cluster's methods that cannot fail, so that the
// pod needs no call for them.
func jobWithClusterInfo(c Cluster) Job {
	j := Job{
		Backend: c.World(), Nodes: c.Nodes(), Layout: clusterLayout(c), Shapes: c.Shapes(),
		Refused: map[string]string{},
	}
	if own, ok := c.(ReferenceCluster); ok {
		j.RunsReferenceStore, j.DiskFaults = true, own.DiskFaults()
	}

	if r, ok := c.(harness.Refuser); ok {
		for _, kind := range nemesis.Kinds() {
			if err := r.Refuses(kind.Name); err != nil {
				j.Refused[kind.Name] = err.Error()
			}
		}
	}
	return j
}

func clusterLayout(c Cluster) Layout {
	l := Layout{Address: map[harness.NodeID]string{}, Admin: map[harness.NodeID]string{}}
	own, isReference := c.(ReferenceCluster)
	if isReference {
		l.Spares = own.Spares()
	}
	for _, n := range append(c.Nodes(), l.Spares...) {
		l.Address[n] = c.Address(n)
		if isReference {
			l.Admin[n] = own.AdminAddress(n)
		}
	}
	return l
}

// dispatchCall calls the method that a pod has asked for.
func dispatchCall(ctx context.Context, c Cluster, q Call) (a Answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, q.Limit)
	defer cancel()

	methods := map[string]func(){
		"Cut":       func() { err = c.Cut(ctx, q.Fault, q.Links) },
		"Mend":      func() { err = c.Mend(ctx, q.Fault) },
		"Dropped":   func() { a.Counts, err = c.Dropped(ctx, q.Fault) },
		"Probe":     func() { a.Arrived, err = c.Probe(ctx, q.Links) },
		"Shape":     func() { err = c.Shape(ctx, q.Fault, q.Links, q.Shape) },
		"Unshape":   func() { err = c.Unshape(ctx, q.Fault) },
		"Shaped":    func() { a.Counts, err = c.Shaped(ctx, q.Fault) },
		"Pause":     func() { err = c.Pause(ctx, q.Node) },
		"Resume":    func() { err = c.Resume(ctx, q.Node) },
		"Paused":    func() { a.Yes, err = c.Paused(ctx, q.Node) },
		"Kill":      func() { err = c.Kill(ctx, q.Node) },
		"Terminate": func() { err = c.Terminate(ctx, q.Node) },
		"Restart":   func() { err = c.Restart(ctx, q.Node) },
		"Alive":     func() { a.Yes, err = c.Alive(ctx, q.Node) },
		"Restore": func() {
			if c, ok := c.(optional.Restorer); ok {
				err = c.Restore(ctx)
			}
		},
		"Logs": func() {
			var log bytes.Buffer
			err = c.Logs(ctx, q.Node, &log)
			a.Log = log.Bytes()
		},
	}

	if c, ok := c.(nemesis.Evictor); ok {
		methods["DeletePod"] = func() { err = c.DeletePod(ctx, q.Node) }
		methods["Drain"] = func() { a.Yes, err = c.Drain(ctx, q.Node) }
	}

	if c, ok := c.(ReferenceCluster); ok {
		methods["Skew"] = func() { err = c.Skew(ctx, q.Node, q.Skew) }
		methods["InjectDiskFault"] = func() { err = c.InjectDiskFault(ctx, q.Node, q.Disk) }
		methods["HealDiskFault"] = func() { err = c.HealDiskFault(ctx, q.Node) }
		methods["DiskFaultHits"] = func() { a.Count, err = c.DiskFaultHits(ctx, q.Node) }
		methods["Add"] = func() { err = c.Add(ctx, q.Node) }
		methods["Remove"] = func() { err = c.Remove(ctx, q.Node) }
		methods["Wipe"] = func() { err = c.Wipe(ctx, q.Node) }
	}

	if methods[q.Method] == nil {
		return handleMonitorCall(ctx, c, q)
	}
	methods[q.Method]()
	return a, err
}
