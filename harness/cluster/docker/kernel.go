package docker

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/docker/docker/client"

	"cartwheel/internal/fault/inject"
)

// detectTimeout limits finding out what the kernel supports, including the build of the shaper.
const detectTimeout = 3 * time.Minute

// A kernelSupport says which faults the engine's machine supports.
type kernelSupport struct {
	inject.KernelSupport
	started     bool   // a container could be started to try it
	canTrace    bool   // ptrace is allowed, so system calls can fail and threads be held
	traceErr    error  // why ptrace is not allowed
	shaperImage string // the shaper's image, if it was built
}

// An engineProbeKey is a test of what an engine allows.
type engineProbeKey struct{ what, engine, image string }

// passedProbes has the result of each trial that has succeeded in this process. They take seconds,
// and a hunt starts many clusters. Failures are not kept, because they may be transient.
var passedProbes sync.Map

// Shapes lists the supported packet faults: loss by the packet filter, and all others by a shaper
// if the kernel has packet queues. The first call tries them on the engine, which takes a second,
// and builds the shaper. What fails is logged and left out.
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

	host := c.opts.HostImage
	if host == "" {
		if host, err = ensureHostImage(ctx, cli, c.opts.Logger); err != nil {
			return k, err
		}
	}

	key := engineProbeKey{what: "kernel", engine: cli.DaemonHost(), image: host}
	if known, ok := passedProbes.Load(key); ok {
		k = known.(kernelSupport)
		k.shaperImage, err = ensureShaperImage(ctx, cli, c.opts.Root, c.opts.Logger) // it may be gone
		return k, err
	}
	if k, err = probeKernel(ctx, cli, host, c.opts.Root, c.opts.Logger); err != nil {
		return kernelSupport{}, err
	}
	if k.canTrace && k.QueueErr == nil {
		passedProbes.Store(key, k)
	}
	return k, nil
}

// probeKernel tries the rules, a shaper and a tracer on a single host container. The log may be
// nil.
func probeKernel(
	ctx context.Context, cli *client.Client, ref, root string, log *slog.Logger,
) (k kernelSupport, err error) {
	err = withTemporaryRun(ctx, cli, ref, "doctor", func(p *podFactory) error {
		id, err := p.startIdleHost(ctx)
		if err != nil {
			return err
		}

		k.started = true
		var buildErr error
		k.shaperImage, buildErr = ensureShaperImage(ctx, cli, root, log)
		k.KernelSupport, err = inject.DetectKernelSupport(ctx, containerRunFunc(cli, id), func() error {
			if buildErr != nil {
				return buildErr
			}
			return p.probeNetfilterQueue(ctx, k.shaperImage, id)
		})

		k.Reset = inject.CanResetConnections(ctx, containerRunFunc(cli, id))
		if k.traceErr = buildErr; err == nil && buildErr == nil {
			k.traceErr = probeTracer(ctx, p, k.shaperImage, id)
			k.canTrace = k.traceErr == nil
		}
		return err
	})
	return k, err
}
