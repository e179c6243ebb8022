package docker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/docker/docker/api/types/container"

	"cartwheel/harness"
)

// A blueprint records how a pod's store container was created, so that it can be recreated. It is
// immutable once stored in a pod.
type blueprint struct {
	plan    plan // a copy of the cluster's plan, with this container's image, options and peers
	command []string
	logs    []byte // output of the pod's earlier containers
}

// recreate replaces a dead node's container. The data volume stays, unless wipe is set. change
// edits the blueprint of the old container. The caller holds p.busy.
func (r *running) recreate(ctx context.Context, n harness.NodeID, p *pod, wipe bool,
	change func(*blueprint),
) error {
	state, err := r.cli.ContainerInspect(ctx, p.store())
	if err != nil {
		return fmt.Errorf("inspect: %w", err)
	}
	if state.State.Running {
		return errors.New("it is running: kill it first")
	}
	b, self := *p.made.Load(), peer{node: n, address: p.IP()}
	logs := bytes.NewBuffer(slices.Clone(b.logs))
	if err := copyStamped(ctx, r.cli, p.store(), container.LogsOptions{}, logs); err != nil {
		return fmt.Errorf("keep the logs: %w", err)
	}
	b.logs = logs.Bytes()
	change(&b)
	// RemoveVolumes removes only anonymous volumes, so the data volume stays.
	if err := removed(0, r.cli.ContainerRemove(ctx, p.store(),
		container.RemoveOptions{Force: true, RemoveVolumes: true})); err != nil {
		return fmt.Errorf("remove the store's container: %w", err)
	}
	p.made.Store(&b)
	if wipe {
		if err := retryBriefly(ctx, func() error {
			return removed(0, r.cli.VolumeRemove(ctx, r.plan.name(self, "data"), true))
		}); err != nil {
			return fmt.Errorf("remove the volume: %w", err)
		}
	}
	id, err := b.plan.create(ctx, self, "store",
		b.plan.customize(self, b.plan.storeConfig(self, p.host, b.command)))
	if err != nil {
		return err
	}
	p.storeID.Store(id)
	p.stopped.Store(false)
	return b.plan.copyFiles(ctx, self, id)
}

// earlierLogs returns what the pod's earlier containers have printed.
func (p *pod) earlierLogs() []byte {
	if b := p.made.Load(); b != nil {
		return b.logs
	}
	return nil
}

// imageAmong returns the image for a node that joins members. Once all of them are upgraded it is
// the new image, because an upgraded cluster may refuse the old version.
func (r *running) imageAmong(members []harness.NodeID, self harness.NodeID) string {
	o := r.plan.opts
	old := func(n harness.NodeID) bool {
		p := r.pod(n)
		return n != self && p != nil && p.made.Load().plan.opts.Image != o.Upgrade
	}
	if o.Upgrade == "" || slices.ContainsFunc(members, old) {
		return o.Image
	}
	return o.Upgrade
}

var (
	_ harness.Upgrader = (*Cluster)(nil)
	_ harness.Upgrader = (*customized)(nil)
)

// Upgrading reports whether there is an [Options.Upgrade].
func (c *Cluster) Upgrading() bool { return c.opts.Upgrade != "" }

// Upgrade gives a dead node a container of the image [Options.Upgrade], on the same data volume.
func (c *Cluster) Upgrade(ctx context.Context, n harness.NodeID) error {
	return c.on(ctx, "upgrade", n, func(r *running, p *pod) error {
		if !c.Upgrading() {
			return errors.New("there is no image to upgrade to")
		}
		return r.recreate(ctx, n, p, false, func(b *blueprint) {
			b.plan.opts.Image = c.opts.Upgrade
		})
	})
}

// Image asks the engine for the image of a node's container.
func (c *Cluster) Image(ctx context.Context, n harness.NodeID) (name string, upgraded bool,
	err error,
) {
	err = c.on(ctx, "find the image of", n, func(r *running, p *pod) error {
		state, err := r.cli.ContainerInspect(ctx, p.store())
		if err != nil {
			return err
		}
		name = fmt.Sprintf("%s (%.19s)", state.Config.Image, state.Image)
		if !c.Upgrading() {
			return nil
		}
		image, err := r.cli.ImageInspect(ctx, c.opts.Upgrade)
		upgraded = err == nil && image.ID == state.Image
		return err
	})
	return name, upgraded, err
}

func (c *customized) Upgrading() bool { return c.cluster.Upgrading() }

func (c *customized) Upgrade(ctx context.Context, n harness.NodeID) error {
	return c.cluster.Upgrade(ctx, n)
}

func (c *customized) Image(ctx context.Context, n harness.NodeID) (string, bool, error) {
	return c.cluster.Image(ctx, n)
}

// SameImage reports whether two names stand for one image. Both must be present.
func SameImage(ctx context.Context, a, b string) (bool, error) {
	cli, err := connect(ctx)
	if err != nil {
		return false, err
	}
	defer func() { _ = cli.Close() }()
	first, err := cli.ImageInspect(ctx, a)
	if err != nil {
		return false, fmt.Errorf("image %s: %w", a, err)
	}
	second, err := cli.ImageInspect(ctx, b)
	return first.ID == second.ID, wrap(err, "image %s", b)
}
