package docker

import (
	"context"
	"fmt"
	"io"
	"sync"

	"github.com/docker/docker/api/types/container"

	"cartwheel/harness"
	"cartwheel/internal/fault/inject"
	"cartwheel/internal/fault/tracer"
)

const traceRemedy = "use an amd64 or arm64 engine on Linux 5.3 or later that grants SYS_PTRACE " +
	"and --pid host; or choose other faults"

// tracers are the sidecars that trace the nodes of a cluster. Each starts when it is first used.
type tracers struct {
	image func() string

	mu    sync.Mutex // guards the fields below
	of    map[harness.NodeID]*inject.Tracer
	aimed map[harness.NodeID]*harness.Sighting // the last sighting of each node with an aim
}

// ask sends a request about a node's present container to its tracer.
func (all *tracers) ask(ctx context.Context, p *plan, n harness.NodeID, node *pod, q tracer.Request,
) (tracer.Reply, error) {
	all.mu.Lock()
	if all.of == nil {
		all.of = map[harness.NodeID]*inject.Tracer{}
		all.aimed = map[harness.NodeID]*harness.Sighting{}
	}
	if all.of[n] == nil {
		// The node's own PID namespace ends with each kill, and a start must be traced from its
		// first instruction. The tracer finds the node by the id of its container.
		all.of[n] = inject.NewTracer(p.tracerOpener(n, all.image, "host"))
	}
	t := all.of[n]
	all.mu.Unlock()
	if q.Container = node.store(); !p.opts.of(n).dataUnknown {
		q.Dir = p.opts.of(n).Data
	}
	return t.Ask(ctx, q)
}

// close makes all sidecars end their faults and exit.
func (all *tracers) close() {
	all.mu.Lock()
	of := all.of
	all.of = nil
	all.mu.Unlock()
	for _, t := range of {
		t.Close()
	}
}

// tracerOpener returns a function that starts a node's tracer, replacing the previous one.
func (p *plan) tracerOpener(n harness.NodeID, image func() string, pids container.PidMode,
) inject.Opener {
	return func(ctx context.Context, command ...string) (io.ReadWriteCloser, error) {
		discard(ctx, p.cli, p.name(peer{node: n}, "tracer"))
		id, err := p.create(ctx, peer{node: n}, "tracer", processSidecar(image(), pids, command))
		if err != nil {
			return nil, err
		}
		return startAttached(ctx, p.cli, id)
	}
}

// processSidecar describes a shaper that may change the processes of a PID namespace.
func processSidecar(image string, pids container.PidMode, command []string) recipe {
	r := recipe{
		config: &container.Config{
			Image: image, User: "0:0", Cmd: command,
			AttachStdin: true, OpenStdin: true, StdinOnce: true,
		},
		host: &container.HostConfig{
			NetworkMode: "none", PidMode: pids, ReadonlyRootfs: true,
			// DAC_OVERRIDE gives access to the memory of other users' processes.
			CapDrop: []string{"ALL"}, CapAdd: []string{"SYS_PTRACE", "DAC_OVERRIDE"},
			// By default AppArmor and SELinux allow only processes with the same label.
			SecurityOpt: []string{"no-new-privileges", "apparmor=unconfined", "label=disable"},
			LogConfig:   container.LogConfig{Type: "none"},
		},
	}
	if pids.IsHost() {
		r.host.UsernsMode = "host" // an engine with user namespaces refuses it otherwise
	}
	return r
}

// tryTracer returns nil if the engine allows the tracing of a running container. A tracer has the
// power of root on the machine, so its two rights are tried apart: one container may trace but sees
// only that container, and one sees all processes but has no rights.
func tryTracer(ctx context.Context, p *plan, image, of string) error {
	t := inject.NewTracer(p.tracerOpener("n1", func() string { return image }, pidsOf(of)))
	defer t.Close()
	if _, err := t.Ask(ctx, tracer.Request{
		Op: tracer.Disturb, Root: 1, Disk: harness.DiskFault{Full: true},
	}); err != nil {
		return err
	}
	r := p.toolbox("none")
	r.config.User, r.host.CapAdd, r.host.Init = "65534:65534", nil, nil
	r.host.PidMode, r.host.UsernsMode = "host", "host"
	id, err := p.startAside(ctx, "n1", "finder", r)
	if err == nil {
		_, err = execute(ctx, p.cli, id, "", "sh", "-c", `grep -qs "$0" /proc/[0-9]*/cgroup`, of)
	}
	return wrap(err, "find a container's processes by their cgroup")
}

func pidsOf(id string) container.PidMode { return container.PidMode("container:" + id) }

// refusesTracing says why threads cannot be held here, or returns nil.
func (c *Cluster) refusesTracing() error {
	if k := c.kernel(); !k.traces {
		return fmt.Errorf("this engine cannot trace processes: %v; %s", k.untraced, traceRemedy)
	}
	return nil
}

// Aim implements [harness.ThreadHolder]. It prefers the points that this cluster has tried least.
// A node whose clock is skewed is traced by that fault as it starts, so its aim has no effect.
func (c *Cluster) Aim(ctx context.Context, n harness.NodeID, at harness.Point) error {
	r, p, err := c.pod(n)
	if err == nil {
		err = at.Valid()
	}
	if err == nil && !(at.Starting && c.clocks.skewed(n)) {
		_, err = r.tracers.ask(ctx, r.plan, n, p, tracer.Request{
			Op: tracer.Aim, Point: at, Skip: c.tries.Skip(at.Seed),
		})
		r.tracers.note(n, new(harness.Sighting))
	}
	return wrap(err, "aim at %s", n)
}

// TriedBefore sets how often earlier clusters have tried each point, by its name.
func (c *Cluster) TriedBefore(counts map[string]int) { c.tries.Set(counts) }

// note replaces the last sighting of a node, and returns the previous one. nil means no aim.
func (all *tracers) note(n harness.NodeID, s *harness.Sighting) (last *harness.Sighting) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if last = all.aimed[n]; all.aimed != nil {
		all.aimed[n] = s
	}
	return last
}

// Aimed implements [harness.ThreadHolder].
func (c *Cluster) Aimed(ctx context.Context, n harness.NodeID) (harness.Sighting, error) {
	r, p, err := c.pod(n)
	var reply tracer.Reply
	if err == nil {
		reply, err = r.tracers.ask(ctx, r.plan, n, p, tracer.Request{Op: tracer.Look})
	}
	if err == nil {
		r.tracers.note(n, &reply.Sighting)
	}
	return reply.Sighting, wrap(err, "inspect the threads of %s", n)
}

// Release implements [harness.ThreadHolder].
func (c *Cluster) Release(ctx context.Context, n harness.NodeID) error {
	r, p, err := c.pod(n)
	if err != nil {
		return wrap(err, "release %s", n)
	}
	last := r.tracers.note(n, nil)
	if last == nil {
		return nil
	}
	if last.Reached != nil {
		c.tries.Note(*last.Reached)
	}
	_, err = r.tracers.ask(ctx, r.plan, n, p, tracer.Request{Op: tracer.Release})
	return wrap(err, "release %s", n)
}
