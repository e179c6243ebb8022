package docker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/client"

	"cartwheel/harness"
	"cartwheel/nemesis/inject"
)

const (
	// maxClockQueries is how often ClockOffset may query a clock, since a busy machine can be slow
	// at times.
	maxClockQueries   = 10
	accurateRoundTrip = 100 * time.Millisecond // a response this fast is accurate enough to stop
	maxRoundTrip      = 200 * time.Millisecond // a slower response is not accurate to 0.1 s
)

// roleClock is the role of the sidecar that skews a node's clock. It runs in the node's PID
// namespace, so it exits with the node.
const roleClock = "clock"

// nodeClocks are the clocks of a cluster's nodes. Each is made when it is first used.
type nodeClocks struct {
	detect         sync.Once
	unsupportedErr error // why the engine's machine cannot skew clocks

	mu     sync.Mutex
	byNode map[harness.NodeID]*inject.Clock
}

func (k *nodeClocks) isSkewed(n harness.NodeID) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.byNode[n] != nil && k.byNode[n].Skewed()
}

// close makes all sidecars correct their clocks and exit.
func (k *nodeClocks) close() {
	k.mu.Lock()
	all := k.byNode
	k.byNode = nil
	k.mu.Unlock()
	for _, clock := range all {
		clock.Close()
	}
}

// Refuses returns the reason why the engine's machine cannot inject a kind of fault, or nil. The
// first call for clock faults tries a skew on a temporary container.
func (c *Cluster) Refuses(kind string) error {
	switch f := (harness.Fault{Kind: kind}); {
	case f.Does(harness.SkewsClocks):
		return c.detectClockSkewSupport()
	case f.Does(harness.TracesCalls):
		return c.checkTracingAllowed()
	}
	return nil
}

func (c *Cluster) detectClockSkewSupport() error {
	c.clocks.detect.Do(func() {
		ctx, cancel := context.WithTimeout(context.Background(), detectTimeout)
		defer cancel()

		cli, err := connectEngine(ctx)
		if err != nil {
			c.clocks.unsupportedErr = err
			return
		}
		defer func() { _ = cli.Close() }()

		tools, err := c.opts.ensureToolsImage(ctx, cli)
		if err == nil {
			err = probeClockSkewSupport(ctx, cli, tools)
		}

		// errNoProgram includes its own remedy
		if c.clocks.unsupportedErr = err; err != nil && !errors.Is(err, errNoProgram) {
			c.clocks.unsupportedErr = fmt.Errorf("this engine cannot skew clocks: %w; %s", err, clockRemedy)
		}
	})
	return c.clocks.unsupportedErr
}

const clockRemedy = "use an amd64 or arm64 engine that has cgroups and grants SYS_PTRACE, on a " +
	"kernel that neither seals system mappings nor restricts /proc/PID/mem; or choose other faults"

// probeClockSkewSupport skews the clock of an idle container.
func probeClockSkewSupport(ctx context.Context, cli *client.Client, toolsImage string) error {
	if version, err := cli.ServerVersion(ctx); err != nil {
		return fmt.Errorf("engine version: %w", err)
	} else if version.Arch != "amd64" && version.Arch != "arm64" {
		return fmt.Errorf("there is no vDSO patch for its architecture, %s", version.Arch)
	}

	return withTemporaryRun(ctx, cli, toolsImage, "doctor", func(p *podFactory) error {
		id, err := p.startIdleHost(ctx)
		if err != nil {
			return err
		}
		idle := &pod{}
		idle.storeID.Store(id)
		clock := inject.NewClock(p.clockSidecarOpener("n1", idle, false), nil)
		defer clock.Close()
		return clock.CheckSkewSupport(ctx)
	})
}

// checkClockSkewSupport adds to a report whether clocks can be skewed.
func (r *Report) checkClockSkewSupport(ctx context.Context, cli *client.Client, toolsImage string) {
	if err := probeClockSkewSupport(ctx, cli, toolsImage); err != nil {
		r.addCheck("clock skew", LevelLimited, err.Error(), clockRemedy)
		return
	}
	r.addCheck("clock skew", LevelOK, "the vDSO of a process can be patched", "")
}

// clock returns a node's clock.
func (c *Cluster) clock(n harness.NodeID) (*inject.Clock, error) {
	r, p, err := c.pod(n)
	if err == nil {
		err = c.detectClockSkewSupport()
	}
	if err != nil {
		return nil, err
	}
	c.clocks.mu.Lock()
	defer c.clocks.mu.Unlock()

	if c.clocks.byNode == nil {
		c.clocks.byNode = map[harness.NodeID]*inject.Clock{}
	}
	if c.clocks.byNode[n] == nil {
		attached := c.opts.Image == ""
		c.clocks.byNode[n] = inject.NewClock(r.factory.clockSidecarOpener(n, p, attached), nil)
	}
	return c.clocks.byNode[n], nil
}

// Skew skews the wall clock of all processes in the node's container, including those that start
// later. A dead node gets the skew when it restarts; drift accumulates meanwhile.
func (c *Cluster) Skew(ctx context.Context, n harness.NodeID, s harness.Skew) error {
	return c.withNodeLock(ctx, "skew the clock of", n, func(r *runningCluster, p *pod) error {
		clock, err := c.clock(n)
		if err != nil {
			return err
		}
		// A thread has only one tracer at a time.
		return errors.Join(c.Release(ctx, n), r.stopDiskFault(ctx, n, p), clock.Skew(ctx, s),
			r.applyDiskFault(ctx, n, p))
	})
}

// reapplySkew reapplies the skew to a node that has just started, and keeps the node frozen
// meanwhile. A failure is only logged, because verifying the fault detects it. The caller holds
// p.busy.
func (c *Cluster) reapplySkew(ctx context.Context, r *runningCluster, n harness.NodeID, p *pod) {
	if !c.clocks.isSkewed(n) {
		return
	}
	_ = r.cli.ContainerPause(ctx, p.storeContainer()) // on failure the node sees the true time briefly
	clock, err := c.clock(n)
	if err == nil {
		_, err = clock.Offset(ctx)
	}
	if err = errors.Join(err, p.thaw(context.WithoutCancel(ctx), r.cli)); err != nil {
		c.opts.Logger.Warn("clock not skewed after a restart", "node", n, "err", err)
	}
}

// Offset verifies the vDSO patch in every process of the node, and measures the clock's offset. It
// queries the store if [Options.ReadWallClock] is set, or else a process with the same patch.
func (c *Cluster) Offset(ctx context.Context, n harness.NodeID) (offset time.Duration, err error) {
	clock, err := c.clock(n)
	if err == nil {
		offset, err = clock.Offset(ctx)
	}
	if err == nil && c.opts.ReadWallClock != nil {
		offset, err = ClockOffset(func() (time.Time, error) { return c.opts.ReadWallClock(ctx, c, n) })
	}
	return offset, wrapError(err, "offset of %s's clock", n)
}

// clockSidecarOpener returns a function that starts a node's clock sidecar, replacing the previous
// one. The sidecar of an attached node also marks it as needing clean-up, see [resetClock].
func (p *podFactory) clockSidecarOpener(n harness.NodeID, node *pod, attached bool) inject.Opener {
	var last string
	return func(ctx context.Context, command ...string) (io.ReadWriteCloser, error) {
		state, err := p.cli.ContainerInspect(ctx, node.storeContainer())
		if err != nil {
			return nil, fmt.Errorf("inspect: %w", err)
		}
		if !state.State.Running || state.State.Restarting {
			return nil, inject.ErrNoProcess
		}
		if last != "" {
			p.removeContainer(ctx, last)
		}

		command = slices.Concat([]string{"/shaper"}, command, []string{state.ID})
		s := processSidecarSpec(p.hostImage, pidNamespaceOf(state.ID), command)
		if attached {
			s.config.Labels = map[string]string{labelAttached: state.ID}
		}
		if last, err = p.createContainer(ctx, peer{node: n}, roleClock, s); err != nil {
			return nil, err
		}
		return startWithStdio(ctx, p.cli, last)
	}
}

// startWithStdio starts a container and returns a connection to its standard input and output. The
// container reads EOF when the connection is closed or this process dies.
func startWithStdio(ctx context.Context, cli *client.Client, id string) (io.ReadWriteCloser, error) {
	conn, err := cli.ContainerAttach(ctx, id, container.AttachOptions{
		Stream: true, Stdin: true, Stdout: true, Stderr: true,
	})
	if err != nil {
		return nil, fmt.Errorf("attach: %w", err)
	}
	if err := startContainer(ctx, cli, id); err != nil {
		conn.Close()
		return nil, err
	}

	return struct {
		io.Reader
		io.WriteCloser
	}{&stdoutFrameReader{from: conn.Reader}, conn.Conn}, nil
}

// resetClock restores the true time on the node of a clock sidecar. The sidecar normally does that
// when its input ends. If it exited with an error, or replaces a removed sidecar, it is run with no
// skew.
func resetClock(ctx context.Context, cli *client.Client, sidecar string) error {
	seconds := 5
	err := cli.ContainerStop(ctx, sidecar, container.StopOptions{Timeout: &seconds})
	if err != nil {
		return err
	}
	state, err := cli.ContainerInspect(ctx, sidecar)
	if err != nil || state.State.ExitCode == 0 && state.State.Status != container.StateCreated {
		return err
	}

	conn, err := startWithStdio(ctx, cli, sidecar)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()

	clock := inject.NewClock(func(context.Context, ...string) (io.ReadWriteCloser, error) {
		return conn, nil
	}, nil)
	defer clock.Close()

	_, err = clock.Offset(ctx)
	return wrapError(err, "correct the clock")
}

// ClockOffset measures how far a clock is ahead of ours, compared with the midpoint of the
// request. It retries if the response is slow.
func ClockOffset(ask func() (time.Time, error)) (time.Duration, error) {
	var offset time.Duration
	best := time.Duration(-1)
	for range maxClockQueries {
		begun := time.Now()
		wall, err := ask()
		if err != nil {
			return 0, err
		}
		took := time.Since(begun)
		if best < 0 || took < best {
			best, offset = took, wall.Sub(begun.Add(took/2))
		}
		if best <= accurateRoundTrip {
			break
		}
	}

	if best > maxRoundTrip {
		return 0, fmt.Errorf("the response took %s or more: too slow to measure within 0.1 s", best)
	}
	return offset, nil
}
