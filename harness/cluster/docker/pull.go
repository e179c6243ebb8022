package docker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/client"
)

// A pull has no limit as a whole, since images can be large and lines slow.
const (
	registryTimeout = 15 * time.Second // until the registry's first answer
	stallTimeout    = 5 * time.Minute  // without progress after that
)

// Pull pulls an image from its registry, unless it is present.
func Pull(ctx context.Context, ref string) error {
	cli, err := connect(ctx)
	if err != nil {
		return fmt.Errorf("image %s: %w", ref, err)
	}
	defer func() { _ = cli.Close() }()
	return wrap(obtain(ctx, cli, ref), "image %s is not there", ref)
}

// obtain pulls an image unless it is present.
func obtain(ctx context.Context, cli *client.Client, ref string) error {
	if there, err := hasImage(ctx, cli, ref); there || err != nil {
		return err
	}
	return pullImage(ctx, cli, ref, "", stallTimeout)
}

// pullImage pulls an image, and gives up once it has made no progress for the time stall.
func pullImage(ctx context.Context, cli *client.Client, ref, platform string,
	stall time.Duration,
) error {
	login, noLogin := registryAuth(ref) // a public image needs none, so this error can wait
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(registryTimeout, func() {
		cancel(fmt.Errorf("no registry answered within %s", registryTimeout))
	})
	progress, err := cli.ImagePull(ctx, ref,
		image.PullOptions{RegistryAuth: login, Platform: platform})
	if err == nil {
		err = errors.Join(follow(progress, func() {
			timer.Stop()
			timer = time.AfterFunc(stall, func() {
				cancel(fmt.Errorf("no progress for %s: check the network, or try 'docker pull'", stall))
			})
		}), progress.Close())
	}
	timer.Stop()
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return fmt.Errorf("pull %s: %w", ref, errors.Join(err, noLogin))
}
