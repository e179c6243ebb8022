package docker

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/versions"
	"github.com/docker/docker/client"
	"github.com/docker/go-connections/nat"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// A PullPolicy says when an image is pulled. By default that is only if it is missing.
type PullPolicy struct {
	Never    bool
	MaxAge   time.Duration // since the last pull
	Platform string        // an image for another architecture counts as missing
}

// Apply pulls an image if necessary, and at most once in a process.
func (p PullPolicy) Apply(ctx context.Context, ref string) error {
	_, err := buildImageOnce(ctx, []any{p, ref}, func(string) (string, error) {
		cli, err := connectEngine(ctx)
		if err != nil {
			return "", err
		}
		defer func() { _ = cli.Close() }()
		return ref, p.pullIfNeeded(ctx, cli, ref, registryTimeout)
	})
	return wrapError(err, "image %s", ref)
}

func (p PullPolicy) pullIfNeeded(ctx context.Context, cli *client.Client, ref string, first time.Duration) error {
	wanted := parsePlatform(p.Platform)
	present, err := inspectImage(ctx, cli, ref, wanted)
	if p.Never || err == nil && (wanted == nil || wanted.Architecture == present.Architecture) &&
		(p.MaxAge == 0 || time.Since(present.Metadata.LastTagTime).Abs() < p.MaxAge) {
		return err
	}
	return pullImage(ctx, cli, ref, p.Platform, first, pullStallTimeout)
}

// inspectImage describes an image for the wanted platform, if that is present. Without a wanted
// platform it prefers the engine's, and otherwise takes any that is present.
//
// containerd's image store answers only for the engine's platform unless it is asked for another, and
// has no configuration if that was not pulled (ImageInspect in moby's daemon/containerd).
func inspectImage(
	ctx context.Context, cli *client.Client, ref string, wanted *ocispec.Platform,
) (image.InspectResponse, error) {
	isWanted := func(arch string) bool { return arch != "" && (wanted == nil || arch == wanted.Architecture) }
	found, err := cli.ImageInspect(ctx, ref)
	if err != nil || isWanted(found.Architecture) || versions.LessThan(cli.ClientVersion(), "1.49") {
		return found, err
	}

	all, err := cli.ImageInspect(ctx, ref, client.ImageInspectWithManifests(true))
	for _, m := range all.Manifests {
		if m.Available && m.ImageData != nil && isWanted(m.ImageData.Platform.Architecture) {
			other, err := cli.ImageInspect(ctx, ref, client.ImageInspectWithPlatform(&m.ImageData.Platform))
			other.ID = found.ID // the engine does not find an image by the ID of one platform
			return other, err
		}
	}
	return found, err
}

// parsePlatform reads OS/ARCH[/VARIANT]. It returns nil if there is no architecture.
func parsePlatform(text string) *ocispec.Platform {
	text = strings.NewReplacer("x86_64", "amd64", "aarch64", "arm64").Replace(text)
	system, rest, ok := strings.Cut(text, "/")
	if !ok {
		return nil
	}
	arch, variant, _ := strings.Cut(rest, "/")
	return &ocispec.Platform{OS: system, Architecture: arch, Variant: variant}
}

// ImageConfig returns the defaults of an image, and pulls it unless it is present.
func ImageConfig(ctx context.Context, ref string) (c container.Config, err error) {
	if err := Pull(ctx, ref); err != nil {
		return c, err
	}

	cli, err := connectEngine(ctx)
	if err != nil {
		return c, err
	}
	defer func() { _ = cli.Close() }()

	found, err := inspectImage(ctx, cli, ref, nil)
	if err != nil {
		return c, fmt.Errorf("image %s: %w", ref, err)
	}

	if defaults := found.Config; defaults != nil {
		c.Volumes, c.Healthcheck = defaults.Volumes, defaults.Healthcheck
		c.ExposedPorts = nat.PortSet{}
		for port := range defaults.ExposedPorts {
			c.ExposedPorts[nat.Port(port)] = struct{}{}
		}
	}
	return c, nil
}
