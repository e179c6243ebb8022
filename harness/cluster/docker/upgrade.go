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

// A storeBlueprint records how a pod's store container was created, so that it can be recreated. It
// is immutable once stored in a pod.
type storeBlueprint struct {
	factory podFactory // a copy of the cluster's plan, with this container's image, options and peers
	command []string
	logs    []byte // output of the pod's earlier containers
}

// recreateContainer replaces a dead node's container. The data volume stays, unless wipe is set.
// change edits the blueprint of the old container. The caller holds p.busy.
func (r *runningCluster) recreateContainer(
	ctx context.Context, n harness.NodeID, p *pod, wipe bool, change func(*storeBlueprint),
) error {
	state, err := r.cli.ContainerInspect(ctx, p.storeContainer())
	if err != nil {
		return fmt.Errorf("inspect: %w", err)
	}
	if state.State.Running {
		return errors.New("it is running: kill it first")
	}

	b, self := *p.blueprint.Load(), peer{node: n, address: p.IP()}
	logs := bytes.NewBuffer(slices.Clone(b.logs))
	if err := copyTimestampedLogs(ctx, r.cli, p.storeContainer(), container.LogsOptions{}, logs); err != nil {
		return fmt.Errorf("keep the logs: %w", err)
	}
	b.logs = logs.Bytes()
	change(&b)

	r.factory.removals.forget(p.storeContainer())
	// RemoveVolumes removes only anonymous volumes, so the data volume stays.
	if err := ignoreNotFound(0, r.cli.ContainerRemove(ctx, p.storeContainer(),
		container.RemoveOptions{Force: true, RemoveVolumes: true})); err != nil {
		return fmt.Errorf("remove the store's container: %w", err)
	}

	p.blueprint.Store(&b)
	if wipe {
		if err := retryBriefly(ctx, func() error {
			return ignoreNotFound(0, r.cli.VolumeRemove(ctx, r.factory.containerName(self, "data"), true))
		}); err != nil {
			return fmt.Errorf("remove the volume: %w", err)
		}
	}

	id, err := b.factory.createContainer(ctx, self,
		"store", b.factory.applyCustomOptions(self, b.factory.storeSpec(self, p.host, b.command)))
	if err != nil {
		return err
	}

	p.storeID.Store(id)
	p.frozenBySignal.Store(false)
	return b.factory.copyCustomFiles(ctx, self, id)
}

// earlierLogs returns what the pod's earlier containers have printed.
func (p *pod) earlierLogs() []byte {
	if b := p.blueprint.Load(); b != nil {
		return b.logs
	}
	return nil
}

// imageForJoiningNode returns the image for a node that joins members. Once all of them are
// upgraded it is the new image, because an upgraded cluster may refuse the old version.
func (r *runningCluster) imageForJoiningNode(members []harness.NodeID, self harness.NodeID) string {
	o := r.factory.opts
	old := func(n harness.NodeID) bool {
		p := r.pod(n)
		return n != self && p != nil && p.blueprint.Load().factory.opts.Image != o.Upgrade
	}
	if o.Upgrade == "" || slices.ContainsFunc(members, old) {
		return o.Image
	}
	return o.Upgrade
}

var (
	_ harness.Upgrader = (*Cluster)(nil)
	_ harness.Upgrader = (*thirdPartyCluster)(nil)
)

// Upgrading reports whether there is an [Options.Upgrade].
func (c *Cluster) Upgrading() bool { return c.opts.Upgrade != "" }

// Upgrade gives a dead node a container of the image [Options.Upgrade], on the same data volume.
func (c *Cluster) Upgrade(ctx context.Context, n harness.NodeID) error {
	return c.withNodeLock(ctx, "upgrade", n, func(r *runningCluster, p *pod) error {
		if !c.Upgrading() {
			return errors.New("there is no image to upgrade to")
		}
		return r.recreateContainer(ctx, n, p, false, func(b *storeBlueprint) {
			b.factory.opts.Image = c.opts.Upgrade
		})
	})
}

// Image asks the engine for the image of a node's container.
func (c *Cluster) Image(ctx context.Context, n harness.NodeID) (name string, upgraded bool, err error) {
	err = c.withNodeLock(ctx, "find the image of", n, func(r *runningCluster, p *pod) error {
		state, err := r.cli.ContainerInspect(ctx, p.storeContainer())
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

func (c *thirdPartyCluster) Upgrading() bool { return c.cluster.Upgrading() }

func (c *thirdPartyCluster) Upgrade(ctx context.Context, n harness.NodeID) error {
	return c.cluster.Upgrade(ctx, n)
}

func (c *thirdPartyCluster) Image(ctx context.Context, n harness.NodeID) (string, bool, error) {
	return c.cluster.Image(ctx, n)
}

// SameImage reports whether two names stand for one image. Both must be present.
func SameImage(ctx context.Context, a, b string) (bool, error) {
	cli, err := connectEngine(ctx)
	if err != nil {
		return false, err
	}
	defer func() { _ = cli.Close() }()
	first, err := cli.ImageInspect(ctx, a)
	if err != nil {
		return false, fmt.Errorf("image %s: %w", a, err)
	}
	second, err := cli.ImageInspect(ctx, b)
	return first.ID == second.ID, wrapError(err, "image %s", b)
}
