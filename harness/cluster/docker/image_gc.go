package docker

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/client"
)

// removeImages removes our images with that label, but for those that a container has. Images of
// others that were built from ours inherit the label, and may have given ours further names: so it
// takes away the names that we gave, and never by force. The engine removes an image with its last
// name (Engine API, ImageDelete).
func removeImages(ctx context.Context, cli *client.Client, label string) (removed int, err error) {
	containers, err := cli.ContainerList(ctx, container.ListOptions{All: true})
	if err != nil {
		return 0, fmt.Errorf("list containers: %w", err)
	}
	images, err := cli.ImageList(ctx,
		image.ListOptions{Filters: filters.NewArgs(filters.Arg("label", label))})
	if err != nil {
		return 0, fmt.Errorf("list images: %w", err)
	}
	for _, im := range images {
		if slices.ContainsFunc(containers, func(c container.Summary) bool {
			return c.ImageID == im.ID
		}) {
			continue
		}
		for _, name := range im.RepoTags {
			if !builtAs(name, im.Labels[labelImage]) {
				continue
			}
			did, err := cli.ImageRemove(ctx, name, image.RemoveOptions{PruneChildren: true})
			if errdefs.IsNotFound(err) || errdefs.IsConflict(err) {
				continue // somebody else was faster: it is gone, or a container has it
			}
			if err != nil {
				return removed, fmt.Errorf("remove image %s: %w", name, err)
			}
			if slices.ContainsFunc(did, func(d image.DeleteResponse) bool {
				return d.Deleted != ""
			}) {
				removed++
			}
		}
	}
	return removed, nil
}

// builtAs reports whether name is that of an image of this kind that cartwheel has built. Labels do
// not tell, because an image that a user derives from it inherits them.
func builtAs(name, kind string) bool { return strings.HasPrefix(name, "cartwheel-"+kind+":") }
