package docker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/internal/fault/inject"
	"cartwheel/internal/fault/tracer"
)

// DiskFaults lists the supported disk faults. If the engine forbids ptrace, these are only the
// ones that damage files. The first call probes the engine, like [Cluster.Shapes].
func (c *Cluster) DiskFaults() []string {
	return inject.DiskFaults(c.kernel().traces)
}

// Disturb injects a disk fault into the node's store. It stays active across restarts.
func (c *Cluster) Disturb(ctx context.Context, n harness.NodeID, f harness.DiskFault) error {
	for _, what := range f.Does() {
		if can := c.DiskFaults(); !slices.Contains(can, what) {
			return fmt.Errorf("disturb the disk of %s: no %s here, only %v: see 'cartwheel doctor'",
				n, what, can)
		}
	}
	return c.disturb(ctx, n, f)
}

func (c *Cluster) disturb(ctx context.Context, n harness.NodeID, f harness.DiskFault) error {
	return c.on(ctx, "disturb the disk of", n, func(r *running, p *pod) error {
		if err := f.Valid(); err != nil {
			return err
		}
		if err := errors.Join(r.untrace(ctx, n, p), r.repairFile(ctx, p)); err != nil {
			return err
		}
		if f.HarmsFile() {
			p.fault, p.hit = harness.DiskFault{}, 0 // nothing is traced
			return r.damage(ctx, n, p, f)
		}
		p.fault, p.hit = f, 0
		return r.trace(ctx, n, p)
	})
}

// Undisturb heals the node's disk fault.
func (c *Cluster) Undisturb(ctx context.Context, n harness.NodeID) error {
	return c.on(ctx, "heal the disk of", n, func(r *running, p *pod) error {
		p.fault = harness.DiskFault{} // even after an error, a restart must not inject it again
		if err := errors.Join(r.untrace(ctx, n, p), r.repairFile(ctx, p)); err != nil {
			return err
		}
		p.hit = 0
		return nil
	})
}

// Disturbed counts the calls that the active fault has delayed or failed, across restarts.
func (c *Cluster) Disturbed(ctx context.Context, n harness.NodeID) (hit uint64, err error) {
	err = c.on(ctx, "inspect the disk of", n, func(r *running, p *pod) error {
		if hit = p.hit; !p.traced {
			return nil
		}
		reply, err := r.tracers.ask(ctx, r.plan, n, p, tracer.Request{Op: tracer.Look})
		hit += reply.Hits
		return err
	})
	return hit, err
}

// trace applies the node's disk fault to its present processes. A dead store gets it when it has
// restarted. The caller holds p.busy.
func (r *running) trace(ctx context.Context, n harness.NodeID, p *pod) error {
	if p.fault == (harness.DiskFault{}) {
		return nil
	}
	p.traced = true
	_, err := r.tracers.ask(ctx, r.plan, n, p, tracer.Request{Op: tracer.Disturb, Disk: p.fault})
	if err != nil && errors.Is(stillRuns(ctx, r.cli, p.store()), ErrEnded) {
		return nil
	}
	return err
}

// untrace ends the disk fault in the node's processes, and records how many calls it affected.
func (r *running) untrace(ctx context.Context, n harness.NodeID, p *pod) error {
	if !p.traced {
		return nil
	}
	reply, err := r.tracers.ask(ctx, r.plan, n, p, tracer.Request{Op: tracer.Heal})
	p.hit, p.traced = p.hit+reply.Hits, err != nil
	return err
}
