package docker

import (
	"context"
	"fmt"
	"slices"

	"github.com/docker/docker/client"
)

// PreviewClean describes each object that [Clean] would remove, as in "volume NAME". It changes
// nothing.
func PreviewClean(ctx context.Context, scope Scope) ([]string, error) {
	cli, err := connectEngine(ctx)
	if err != nil {
		return nil, fmt.Errorf("clean: %w", err)
	}
	defer func() { _ = cli.Close() }()
	return previewClean(ctx, cli, scope)
}

func previewClean(ctx context.Context, cli *client.Client, scope Scope) (objects []string, err error) {
	removable, spared, err := listRemovable(ctx, cli, scope)
	if err != nil {
		return nil, fmt.Errorf("clean: %w", err)
	}

	for _, o := range removable.containers {
		text := "container " + o.name
		if o.isSidecar() {
			text += fmt.Sprintf(", and the faults of your container %.12s", o.userContainerID)
		}
		objects = append(objects, text)
	}
	for _, o := range removable.networks {
		objects = append(objects, "network "+o.name)
	}
	for _, o := range removable.volumes {
		objects = append(objects, "volume "+o.name)
	}

	if scope.Images && len(spared.describeLiveRuns()) == 0 {
		tags, err := unusedImageTags(ctx, cli, labelImageKind, removable.containers)
		if err != nil {
			return nil, fmt.Errorf("clean: %w", err)
		}
		for _, tag := range tags {
			objects = append(objects, "image "+tag)
		}
	}
	slices.Sort(objects)
	return objects, nil
}
