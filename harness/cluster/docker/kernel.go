package docker

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/docker/docker/client"

	"cartwheel/nemesis/inject"
)

// detectTimeout limits finding out what the kernel supports, including the build of the shaper.
const detectTimeout = 3 * time.Minute

// A kernelSupport says which faults the engine's machine supports.
type kernelSupport struct {
	inject.KernelSupport
	started  bool  // a container could be started to try it
	canTrace bool  // ptrace is allowed, so system calls can fail and threads be held
	traceErr error // why ptrace is not allowed

	accountingErr error // why the failures of child processes cannot be seen, see package exits
}

// An engineProbeKey is a test of what an engine allows.
type engineProbeKey struct{ what, engine, image string }

// passedProbes has the result of each trial that has succeeded in this process. They take seconds,
// and a hunt starts many clusters. Failures are not kept, because they may be transient.
var passedProbes sync.Map

// Shapes lists the supported packet faults: loss by the packet filter, and all others by a shaper
// if the kernel has packet queues. The first call tries them on the engine, which takes a second.
// What fails is logged and left out.
func (c *Cluster) Shapes() []string { return c.kernel().Shapes() }

// detectKernelSupport is called once, through Cluster.kernel.
func (c *Cluster) detectKernelSupport() kernelSupport {
	ctx, cancel := context.WithTimeout(context.Background(), detectTimeout)
	defer cancel()
	k, err := c.probeKernel(ctx)
	if err != nil {
		k.traceErr = err
	}
	if err = errors.Join(err, k.QueueErr); err != nil {
		c.opts.Logger.Warn("some packet or disk faults are not supported", "err", err)
	}
	return k
}

func (c *Cluster) probeKernel(ctx context.Context) (k kernelSupport, err error) {
	cli, err := connectEngine(ctx)
	if err != nil {
		return k, err
	}
	defer func() { _ = cli.Close() }()

	tools, err := c.opts.ensureToolsImage(ctx, cli)
	if err != nil {
		return k, err
	}

	key := engineProbeKey{what: "kernel", engine: cli.DaemonHost(), image: tools}
	if known, ok := passedProbes.Load(key); ok {
		return known.(kernelSupport), nil
	}
	if k, err = probeKernel(ctx, cli, tools); err != nil {
		return kernelSupport{}, err
	}
	if k.canTrace && k.QueueErr == nil {
		passedProbes.Store(key, k)
	}
	return k, nil
}

// probeKernel tries the rules, a shaper, a tracer and process accounting on a single host container.
func probeKernel(ctx context.Context, cli *client.Client, toolsImage string) (k kernelSupport, err error) {
	err = withTemporaryRun(ctx, cli, toolsImage, "doctor", func(p *podFactory) error {
		id, err := p.startIdleHost(ctx, "SYS_PACCT")
		if err != nil {
			return err
		}

		k.started = true
		shell := newShell(cli, id)
		defer shell.Close()
		k.KernelSupport, err = inject.DetectKernelSupport(ctx, shell.Run, func() error {
			_, err := shell.Run(ctx, "", "/shaper", "probe")
			return err
		})

		if k.Reset = inject.CanResetConnections(ctx, shell.Run); err == nil {
			k.traceErr = probeTracer(ctx, p, id)
			k.canTrace = k.traceErr == nil

			// Accounting is limited to the container's PID namespace, and ends with it.
			_, k.accountingErr = shell.Run(ctx, "", "sh", "-c", ": >/tmp/exits && /shaper account /tmp/exits")
		}
		return err
	})
	return k, err
}
