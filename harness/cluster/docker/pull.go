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
	// registryTimeout is how long a pull waits for its first progress. The engine reports nothing
	// while it tries its mirrors, for 15 s each (PingV2Registry and pullEndpoints in moby).
	registryTimeout = 2 * time.Minute
	// buildablePullTimeout replaces registryTimeout for an image that can also be built on this
	// machine.
	buildablePullTimeout = 15 * time.Second
	pullStallTimeout     = 5 * time.Minute // without progress after the first
)

// Pull pulls an image from its registry, unless it is present.
func Pull(ctx context.Context, ref string) error {
	cli, err := connectEngine(ctx)
	if err != nil {
		return fmt.Errorf("image %s: %w", ref, err)
	}
	defer func() { _ = cli.Close() }()
	return wrapError(pullIfMissing(ctx, cli, ref), "image %s is not there", ref)
}

// pullIfMissing pulls an image unless it is present.
func pullIfMissing(ctx context.Context, cli *client.Client, ref string) error {
	if exists, err := hasImage(ctx, cli, ref); exists || err != nil {
		return err
	}
	return pullImage(ctx, cli, ref, "", registryTimeout, pullStallTimeout)
}

// pullForEngine pulls an image unless it is present for the engine's own platform. first limits the
// time until a registry answers.
func pullForEngine(ctx context.Context, cli *client.Client, ref string, first time.Duration) error {
	engine, err := cli.ServerVersion(ctx)
	if err != nil {
		return err
	}
	return PullPolicy{Platform: "linux/" + engine.Arch}.pullIfNeeded(ctx, cli, ref, first)
}

// pullImage pulls an image. It gives up if no registry answers within the time first, or if the
// pull later makes no progress for the time stall.
func pullImage(ctx context.Context, cli *client.Client, ref, platform string, first, stall time.Duration) error {
	login, authErr := registryAuth(ref) // a public image needs none, so this error can wait
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	timer := time.AfterFunc(first, func() {
		cancel(fmt.Errorf("no registry answered within %s: check the network, or try 'docker pull'", first))
	})
	progress, err := cli.ImagePull(ctx, ref, image.PullOptions{RegistryAuth: login, Platform: platform})
	if err == nil {
		err = errors.Join(readProgressStream(progress, func() {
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
	return fmt.Errorf("pull %s: %w", ref, errors.Join(err, authErr))
}
