package docker

import (
	"context"
	"fmt"
	"io"
	"sync"

	"github.com/docker/docker/api/types/container"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/nemesis/inject"
	"cartwheel/nemesis/inject/tracer"
)

var _ optional.PointCounter = (*Cluster)(nil)

const traceRemedy = "use an amd64 or arm64 engine on Linux 5.3 or later that grants SYS_PTRACE " +
	"and --pid host; or choose other faults"

// tracerSidecars are the sidecars that trace the nodes of a cluster. Each starts when it is first
// used.
type tracerSidecars struct {
	mu        sync.Mutex // guards the fields below
	byNode    map[harness.NodeID]*inject.Tracer
	sightings map[harness.NodeID]*harness.PointStatus // the last sighting of each node with an aim
}

// sendRequest sends a request about a node's present container to its tracer.
func (all *tracerSidecars) sendRequest(
	ctx context.Context, p *podFactory, n harness.NodeID, node *pod, q tracer.Request,
) (tracer.Reply, error) {
	all.mu.Lock()
	if all.byNode == nil {
		all.byNode = map[harness.NodeID]*inject.Tracer{}
		all.sightings = map[harness.NodeID]*harness.PointStatus{}
	}
	if all.byNode[n] == nil {
		// The node's own PID namespace ends with each kill, and a start must be traced from its
		// first instruction. The tracer finds the node by the id of its container.
		all.byNode[n] = inject.NewTracer(p.tracerOpener(n, "host"), "/shaper")
	}

	t := all.byNode[n]
	all.mu.Unlock()

	if q.Container = node.storeContainer(); !p.opts.forNode(n).dataDirUnknown {
		q.Dir = p.opts.forNode(n).Data
	}
	return t.SendRequest(ctx, q)
}

// haveStarted reports whether a fault has needed a tracer.
func (all *tracerSidecars) haveStarted() bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	return len(all.byNode) > 0
}

// close makes all sidecars end their faults and exit.
func (all *tracerSidecars) close() {
	all.mu.Lock()
	byNode := all.byNode
	all.byNode = nil
	all.mu.Unlock()
	for _, t := range byNode {
		t.Close()
	}
}

// tracerOpener returns a function that starts a node's tracer, replacing the previous one.
func (p *podFactory) tracerOpener(n harness.NodeID, pids container.PidMode) inject.Opener {
	return func(ctx context.Context, command ...string) (io.ReadWriteCloser, error) {
		p.removeContainer(ctx, p.containerName(peer{node: n}, "tracer"))
		id, err := p.createContainer(ctx, peer{node: n}, "tracer", processSidecarSpec(p.hostImage, pids, command))
		if err != nil {
			return nil, err
		}
		return startWithStdio(ctx, p.cli, id)
	}
}

// unconfined lifts the default profiles of AppArmor and SELinux. They forbid mounting, and access to
// processes with another label.
var unconfined = []string{"apparmor=unconfined", "label=disable"}

// processSidecarSpec describes a shaper that may change the processes of a PID namespace.
func processSidecarSpec(image string, pids container.PidMode, command []string) containerSpec {
	s := containerSpec{
		config: &container.Config{
			Image: image, User: "0:0", Entrypoint: []string{}, Cmd: command,
			AttachStdin: true, OpenStdin: true, StdinOnce: true,
			NetworkDisabled: true, // see [podFactory.toolboxSpec]
		},
		host: &container.HostConfig{
			NetworkMode:    "none",
			PidMode:        pids,
			ReadonlyRootfs: true,
			// DAC_OVERRIDE gives access to the memory of other users' processes.
			CapDrop:     []string{"ALL"},
			CapAdd:      []string{"SYS_PTRACE", "DAC_OVERRIDE"},
			SecurityOpt: append([]string{"no-new-privileges"}, unconfined...),
			LogConfig:   container.LogConfig{Type: "none"},
		},
	}
	if pids.IsHost() {
		s.host.UsernsMode = "host" // an engine with user namespaces refuses it otherwise
	}
	return s
}

// probeTracer returns nil if the engine allows the tracing of a running container. A tracer has the
// power of root on the machine, so its two rights are tried apart: one container may trace but sees
// only that container, and one sees all processes but has no rights.
func probeTracer(ctx context.Context, p *podFactory, containerID string) error {
	t := inject.NewTracer(p.tracerOpener("n1", pidNamespaceOf(containerID)), "/shaper")
	defer t.Close()

	if _, err := t.SendRequest(ctx, tracer.Request{
		Op: tracer.InjectDiskFault, Root: 1, Disk: harness.DiskFault{Full: true},
	}); err != nil {
		return err
	}

	s := p.toolboxSpec("none")
	s.config.User, s.host.CapAdd, s.host.Init = "65534:65534", nil, nil
	s.host.PidMode, s.host.UsernsMode = "host", "host"
	id, err := p.startSidecar(ctx, "n1", "finder", s)
	if err == nil {
		_, err = execInContainer(ctx, p.cli, id, "", "sh", "-c", `grep -qs "$0" /proc/[0-9]*/cgroup`, containerID)
	}
	return wrapError(err, "find a container's processes by their cgroup")
}

func pidNamespaceOf(id string) container.PidMode { return container.PidMode("container:" + id) }

// checkTracingAllowed says why threads cannot be held here, or returns nil.
func (c *Cluster) checkTracingAllowed() error {
	if k := c.kernel(); !k.canTrace {
		return fmt.Errorf("this engine cannot trace processes: %v; %s", k.traceErr, traceRemedy)
	}
	return nil
}

// ArmPoint implements [harness.ThreadHolder]. It prefers the points that this cluster has tried
// least. A node whose clock is skewed is traced by that fault as it starts, so its aim has no
// effect.
func (c *Cluster) ArmPoint(ctx context.Context, n harness.NodeID, at harness.Point) error {
	r, p, err := c.pod(n)
	if err == nil {
		err = at.Valid()
	}
	if err == nil && !(at.Starting && c.clocks.isSkewed(n)) {
		_, err = r.tracers.sendRequest(ctx, r.factory, n, p, tracer.Request{
			Op: tracer.HoldAtPoint, Point: at, Skip: c.tries.PointsToSkip(at.Seed),
		})
		r.tracers.swapSighting(n, new(harness.PointStatus))
	}
	return wrapError(err, "aim at %s", n)
}

// TriedBefore sets how often earlier clusters have tried each point, by its name.
func (c *Cluster) TriedBefore(counts map[string]int) { c.tries.Set(counts) }

// swapSighting replaces the last sighting of a node, and returns the previous one. nil means no
// aim.
func (all *tracerSidecars) swapSighting(n harness.NodeID, s *harness.PointStatus) (last *harness.PointStatus) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if last = all.sightings[n]; all.sightings != nil {
		all.sightings[n] = s
	}
	return last
}

// PointStatus implements [harness.ThreadHolder].
func (c *Cluster) PointStatus(ctx context.Context, n harness.NodeID) (harness.PointStatus, error) {
	r, p, err := c.pod(n)
	var reply tracer.Reply
	if err == nil {
		reply, err = r.tracers.sendRequest(ctx, r.factory, n, p, tracer.Request{Op: tracer.Poll})
	}
	if err == nil {
		r.tracers.swapSighting(n, &reply.PointStatus)
	}
	return reply.PointStatus, wrapError(err, "inspect the threads of %s", n)
}

// Release implements [harness.ThreadHolder].
func (c *Cluster) Release(ctx context.Context, n harness.NodeID) error {
	r, p, err := c.pod(n)
	if err != nil {
		return wrapError(err, "release %s", n)
	}
	last := r.tracers.swapSighting(n, nil)
	if last == nil {
		return nil
	}
	if last.Reached != nil {
		c.tries.Add(*last.Reached)
	}
	_, err = r.tracers.sendRequest(ctx, r.factory, n, p, tracer.Request{Op: tracer.Release})
	return wrapError(err, "release %s", n)
}
