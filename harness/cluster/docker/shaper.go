package docker

import (
	"context"

	"github.com/docker/docker/api/types/container"

	"cartwheel/harness"
	"cartwheel/internal/fault/inject"
)

// startShaper adds a container for the shaper to a node's pod, see [inject.Options].
func (c *Cluster) startShaper(ctx context.Context, n harness.NodeID) (inject.Opener, func(context.Context), error) {
	r, p, err := c.pod(n)
	if err != nil {
		return nil, nil, err
	}

	s := r.factory.toolboxSpec(container.NetworkMode("container:" + p.host))
	s.config.Cmd, s.host.Init = []string{"/shaper", "serve"}, nil
	id, err := r.factory.startSidecar(ctx, n, "shaper", s)
	if err != nil {
		return nil, nil, err
	}
	return containerOpener(r.cli, id), func(ctx context.Context) { removeContainer(ctx, r.cli, id) }, nil
}
