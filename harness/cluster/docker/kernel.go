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

// A kernel says which faults the engine's machine supports.
type kernel struct {
	inject.Kernel
	started  bool   // a container could be started to try it
	traces   bool   // ptrace is allowed, so system calls can fail and threads be held
	untraced error  // why ptrace is not allowed
	shaper   string // the shaper's image, if it was built
}

// A trial is a test of what an engine allows.
type trial struct{ what, engine, image string }

// passed has the result of each trial that has succeeded in this process. They take seconds, and a
// hunt starts many clusters. Failures are not kept, because they may be transient.
var passed sync.Map

// Shapes lists the supported packet faults: loss by the packet filter, and all others by a shaper
// if the kernel has packet queues. The first call tries them on the engine, which takes a second,
// and builds the shaper. What fails is logged and left out.
func (c *Cluster) Shapes() []string { return c.kernel().Shapes() }

// detectKernel is called once, through Cluster.kernel.
func (c *Cluster) detectKernel() kernel {
	ctx, cancel := context.WithTimeout(context.Background(), detectTimeout)
	defer cancel()
	k, err := c.tryKernel(ctx)
	if err != nil {
		k.untraced = err
	}
	if err = errors.Join(err, k.QueueErr); err != nil {
		c.opts.Logger.Warn("some packet or disk faults are not supported",
			"err", err)
	}
	return k
}

func (c *Cluster) tryKernel(ctx context.Context) (k kernel, err error) {
	cli, err := connect(ctx)
	if err != nil {
		return k, err
	}
	defer func() { _ = cli.Close() }()
	host := c.opts.HostImage
	if host == "" {
		if host, err = hostImage(ctx, cli, c.opts.Logger); err != nil {
			return k, err
		}
	}
	key := trial{what: "kernel", engine: cli.DaemonHost(), image: host}
	if known, ok := passed.Load(key); ok {
		k = known.(kernel)
		k.shaper, err = shaperImage(ctx, cli, c.opts.Root, c.opts.Logger) // it may be gone
		return k, err
	}
	if k, err = tryKernel(ctx, cli, host, c.opts.Root, c.opts.Logger); err != nil {
		return kernel{}, err
	}
	if k.traces && k.QueueErr == nil {
		passed.Store(key, k)
	}
	return k, nil
}

// tryKernel tries the rules, a shaper and a tracer on a single host container. The log may be nil.
func tryKernel(ctx context.Context, cli *client.Client, ref, root string, log *slog.Logger,
) (k kernel, err error) {
	err = scratch(ctx, cli, ref, "doctor", func(p *plan) error {
		id, err := p.startIdle(ctx)
		if err != nil {
			return err
		}
		k.started = true
		var unbuilt error
		k.shaper, unbuilt = shaperImage(ctx, cli, root, log)
		k.Kernel, err = inject.DetectKernel(ctx, executor(cli, id), func() error {
			if unbuilt != nil {
				return unbuilt
			}
			return p.probeQueue(ctx, k.shaper, id)
		})
		k.Reset = inject.CanReset(ctx, executor(cli, id))
		if k.untraced = unbuilt; err == nil && unbuilt == nil {
			k.untraced = tryTracer(ctx, p, k.shaper, id)
			k.traces = k.untraced == nil
		}
		return err
	})
	return k, err
}
