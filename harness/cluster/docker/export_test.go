package docker

import (
	"context"
	"time"
)

var NeedEngine = needEngine

// PullUnlessStalled is [Pull] with another limit for the time without progress.
func PullUnlessStalled(ctx context.Context, ref string, stall time.Duration) error {
	cli, err := connectEngine(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = cli.Close() }()
	return pullImage(ctx, cli, ref, "", registryTimeout, stall)
}
