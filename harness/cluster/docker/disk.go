package docker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/nemesis/inject"
	"cartwheel/nemesis/inject/tracer"
)

// DiskFaults lists the supported disk faults. If the engine forbids ptrace, these are only the
// ones that damage files. The first call probes the engine, like [Cluster.Shapes].
func (c *Cluster) DiskFaults() []string {
	return append(inject.SupportedDiskFaults(c.kernel().canTrace), harness.DiskOld, harness.DiskEmpty)
}

// InjectDiskFault injects a disk fault into the node's store. It stays active across restarts.
func (c *Cluster) InjectDiskFault(ctx context.Context, n harness.NodeID, f harness.DiskFault) error {
	for _, what := range f.Does() {
		if supported := c.DiskFaults(); !slices.Contains(supported, what) {
			return fmt.Errorf("inject a disk fault on %s: no %s here, only %v: see 'cartwheel doctor'",
				n, what, supported)
		}
	}
	return c.injectDiskFault(ctx, n, f)
}

func (c *Cluster) injectDiskFault(ctx context.Context, n harness.NodeID, f harness.DiskFault) error {
	return c.withNodeLock(ctx, "inject a disk fault on", n, func(r *runningCluster, p *pod) error {
		if err := f.Valid(); err != nil {
			return err
		}
		if err := errors.Join(r.stopDiskFault(ctx, n, p), r.undoFileDamage(ctx, p)); err != nil {
			return err
		}
		if f.HarmsFile() {
			p.diskFault, p.affectedCalls = harness.DiskFault{}, 0 // nothing is traced
			return r.damageFiles(ctx, n, p, f)
		}
		p.diskFault, p.affectedCalls = f, 0
		return r.applyDiskFault(ctx, n, p)
	})
}

// HealDiskFault heals the node's disk fault.
func (c *Cluster) HealDiskFault(ctx context.Context, n harness.NodeID) error {
	return c.withNodeLock(ctx, "heal the disk of", n, func(r *runningCluster, p *pod) error {
		p.diskFault = harness.DiskFault{} // even after an error, a restart must not inject it again
		if err := errors.Join(r.stopDiskFault(ctx, n, p), r.undoFileDamage(ctx, p)); err != nil {
			return err
		}
		p.affectedCalls = 0
		return nil
	})
}

// DiskFaultHits counts the calls that the active fault has delayed or failed, across restarts.
func (c *Cluster) DiskFaultHits(ctx context.Context, n harness.NodeID) (hit uint64, err error) {
	err = c.withNodeLock(ctx, "inspect the disk of", n, func(r *runningCluster, p *pod) error {
		if hit = p.affectedCalls; !p.traced {
			return nil
		}
		reply, err := r.tracers.sendRequest(ctx, r.factory, n, p, tracer.Request{Op: tracer.Poll})
		hit += reply.Hits
		return err
	})
	return hit, err
}

// applyDiskFault applies the node's disk fault to its present processes. A dead store gets it when
// it has restarted. The caller holds p.busy.
func (r *runningCluster) applyDiskFault(ctx context.Context, n harness.NodeID, p *pod) error {
	if p.diskFault == (harness.DiskFault{}) {
		return nil
	}
	p.traced = true
	_, err := r.tracers.sendRequest(ctx, r.factory, n, p, tracer.Request{Op: tracer.InjectDiskFault, Disk: p.diskFault})
	if err != nil && errors.Is(checkStillRunning(ctx, r.cli, p.storeContainer()), harness.ErrEnded) {
		return nil
	}
	return err
}

// stopDiskFault ends the disk fault in the node's processes, and records how many calls it
// affected.
func (r *runningCluster) stopDiskFault(ctx context.Context, n harness.NodeID, p *pod) error {
	if !p.traced {
		return nil
	}
	reply, err := r.tracers.sendRequest(ctx, r.factory, n, p, tracer.Request{Op: tracer.Heal})
	p.affectedCalls, p.traced = p.affectedCalls+reply.Hits, err != nil
	return err
}
