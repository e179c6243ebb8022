package docker

import (
	"context"
	"fmt"
	"slices"

	"github.com/containerd/errdefs"
	"github.com/distribution/reference"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/client"
)

// unusedImageTags lists the tags of our images with the given label, except for images that a
// container uses. The containers in ignored do not count. Users' images that derive from ours inherit
// the label, and users may have added tags to ours, so only our own tags are listed.
func unusedImageTags(ctx context.Context, cli *client.Client, label string, ignored []engineObject) ([]string, error) {
	containers, err := cli.ContainerList(ctx, container.ListOptions{All: true})
	if err != nil {
		return nil, fmt.Errorf("list containers: %w", err)
	}
	containers = slices.DeleteFunc(containers, func(c container.Summary) bool {
		return slices.ContainsFunc(ignored, func(o engineObject) bool { return o.id == c.ID })
	})

	images, err := cli.ImageList(ctx, image.ListOptions{Filters: filters.NewArgs(filters.Arg("label", label))})
	if err != nil {
		return nil, fmt.Errorf("list images: %w", err)
	}

	var tags []string
	for _, im := range images {
		if slices.ContainsFunc(containers, func(c container.Summary) bool { return c.ImageID == im.ID }) {
			continue
		}
		for _, name := range im.RepoTags {
			if isTagOfKind(name, im.Labels[labelImageKind]) {
				tags = append(tags, name)
			}
		}
	}
	return tags, nil
}

// removeImages removes the [unusedImageTags], never by force. The engine deletes an image with its
// last tag (Engine API, ImageDelete).
func removeImages(ctx context.Context, cli *client.Client, label string) (removed int, err error) {
	tags, err := unusedImageTags(ctx, cli, label, nil)
	if err != nil {
		return 0, err
	}

	for _, name := range tags {
		did, err := cli.ImageRemove(ctx, name, image.RemoveOptions{PruneChildren: true})
		if errdefs.IsNotFound(err) || errdefs.IsConflict(err) {
			continue // it was removed, or a container started using it, after the listing
		}
		if err != nil {
			return removed, fmt.Errorf("remove image %s: %w", name, err)
		}
		if slices.ContainsFunc(did, func(d image.DeleteResponse) bool { return d.Deleted != "" }) {
			removed++
		}
	}
	return removed, nil
}

// isTagOfKind reports whether name is a tag that cartwheel gives to images of this kind. Labels are
// not enough, because derived images inherit them. Podman lists a tag with its registry.
func isTagOfKind(name, kind string) bool {
	ref, err := reference.ParseNormalizedNamed(name)
	return err == nil && reference.FamiliarName(ref) == "cartwheel-"+kind
}
