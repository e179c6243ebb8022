package docker

import (
	"context"
	"errors"
	"strings"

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
	id, err := r.factory.startSidecar(ctx, n, "shaper", shaperSpec(c.kernel().shaperImage, p.host, "serve"))
	if err != nil {
		return nil, nil, err
	}
	return containerOpener(r.cli, id), func(ctx context.Context) { removeContainer(ctx, r.cli, id) }, nil
}

// probeNetfilterQueue returns nil if a shaper can bind the packet queue in the network of a host
// container. The probe's container is removed with the run.
func (p *podFactory) probeNetfilterQueue(ctx context.Context, image, host string) error {
	id, err := p.createContainer(ctx, peer{node: "n1"}, "shaper", shaperSpec(image, host, "probe"))
	if err == nil {
		err = p.startContainer(ctx, id)
	}
	if err != nil {
		return err
	}

	ended, broken := p.cli.ContainerWait(ctx, id, container.WaitConditionNotRunning)
	select {
	case err := <-broken:
		return err
	case end := <-ended:
		if end.StatusCode == 0 {
			return nil
		}
	}

	output, err := logsOf(ctx, p.cli, id)
	return errors.Join(errors.New(strings.TrimSpace(output)), err)
}

func shaperSpec(image, host, command string) containerSpec {
	return containerSpec{
		config: &container.Config{Image: image, User: "0:0", Cmd: []string{command}},
		host: &container.HostConfig{
			NetworkMode:    container.NetworkMode("container:" + host),
			ReadonlyRootfs: true,
			CapDrop:        []string{"ALL"},
			CapAdd:         []string{"NET_ADMIN", "NET_RAW"},
			SecurityOpt:    []string{"no-new-privileges"},
		},
	}
}
