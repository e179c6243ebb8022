package docker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"

	"cartwheel/harness"
	"cartwheel/internal/fault/inject"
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
		if err := errors.Join(r.untrace(ctx, p), r.repairFile(ctx, p)); err != nil {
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
		if err := errors.Join(r.untrace(ctx, p), r.repairFile(ctx, p)); err != nil {
			return err
		}
		p.hit = 0
		return nil
	})
}

// Disturbed counts the calls that the active fault has delayed or failed, across restarts.
func (c *Cluster) Disturbed(ctx context.Context, n harness.NodeID) (hit uint64, err error) {
	err = c.on(ctx, "inspect the disk of", n, func(r *running, p *pod) error {
		now, err := r.traced(ctx, p)
		hit = p.hit + now
		return err
	})
	return hit, err
}

// trace replaces the node's strace container and returns once strace has attached. A paused store
// is traced when it resumes, and a dead one when it restarts. The caller holds p.busy.
func (r *running) trace(ctx context.Context, n harness.NodeID, p *pod) error {
	if err := r.untrace(ctx, p); err != nil || p.fault == (harness.DiskFault{}) {
		return err
	}
	state, err := r.cli.ContainerInspect(ctx, p.store())
	if err != nil || !state.State.Running {
		return wrap(err, "inspect")
	}
	command := inject.TraceAllCommand(n, p.fault)
	if p.tracer, err = r.plan.startTracer(ctx, n, p.store(), command); err != nil {
		if errors.Is(stillRuns(ctx, r.cli, p.store()), ErrEnded) {
			return nil // it has exited meanwhile
		}
		return err
	}
	for begun := time.Now(); ; {
		said, err := r.tracerLog(ctx, p.tracer)
		switch {
		case err != nil:
			return err
		case strings.Contains(said, inject.TraceAttached):
			return nil
		}
		if frozen, err := isFrozen(ctx, r.cli, p); frozen || errors.Is(err, errDead) {
			return nil
		}
		if time.Since(begun) > inject.TraceTimeout {
			return errors.Join(fmt.Errorf("strace did not attach to the store in %s; its output: %s",
				inject.TraceTimeout, said), r.untrace(ctx, p))
		}
		if err := pause(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
}

// untrace removes the tracer, which detaches it, and records how many calls it affected.
func (r *running) untrace(ctx context.Context, p *pod) error {
	if p.tracer == "" {
		return nil
	}
	hit, err := r.traced(ctx, p)
	if err != nil {
		return err
	}
	if err := removed(struct{}{}, r.cli.ContainerRemove(ctx, p.tracer,
		container.RemoveOptions{Force: true})); err != nil {
		return err
	}
	p.hit += hit
	p.tracer = ""
	return nil
}

// traced counts the calls that the current tracer has delayed or failed.
func (r *running) traced(ctx context.Context, p *pod) (uint64, error) {
	if p.tracer == "" {
		return 0, nil
	}
	said, err := r.tracerLog(ctx, p.tracer)
	return inject.CountHits(said), err
}

func (r *running) tracerLog(ctx context.Context, id string) (string, error) {
	said, err := logsOf(ctx, r.cli, id)
	return said, wrap(err, "logs of the tracer")
}

// startTracer starts a container that runs strace in the PID namespace of the container of. On
// failure it leaves nothing behind. If the tracer exits, for example with a store that crashes at
// the first failed call, the container is kept, because its log is the fault's evidence.
func (p *plan) startTracer(ctx context.Context, n harness.NodeID, of string,
	command []string,
) (id string, err error) {
	id, err = p.create(ctx, peer{node: n}, "tracer", recipe{
		config: &container.Config{
			Image: p.hostImage, User: "0:0", Entrypoint: []string{},
			Cmd: command,
		},
		host: &container.HostConfig{
			NetworkMode:    "none",
			PidMode:        container.PidMode("container:" + of),
			ReadonlyRootfs: true,
			// DAC_READ_SEARCH lets strace resolve file descriptors to paths.
			CapDrop: []string{"ALL"}, CapAdd: []string{"SYS_PTRACE", "DAC_READ_SEARCH"},
			SecurityOpt: []string{"no-new-privileges"},
			LogConfig: container.LogConfig{
				Type:   "json-file",
				Config: map[string]string{"max-size": "64m", "max-file": "1"},
			},
		},
	})
	if err != nil {
		return "", err
	}
	if err := p.run(ctx, id); err != nil {
		discard(ctx, p.cli, id)
		return "", err
	}
	return id, nil
}

// tryTracer tests on a running container whether the engine allows ptrace.
func tryTracer(ctx context.Context, p *plan, of string) (bool, error) {
	r := &running{cli: p.cli, plan: p}
	tried := &pod{fault: harness.DiskFault{Slow: time.Millisecond}}
	tried.storeID.Store(of)
	err := r.trace(ctx, "n1", tried)
	return err == nil, err
}
