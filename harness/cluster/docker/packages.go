package docker

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
)

// PackagesImage makes an image of Debian with some packages, unless it is there, and returns its
// name. It needs no registry, see [HostImage].
func PackagesImage(ctx context.Context, b Build, packages ...string) (string, error) {
	packages = slices.Compact(slices.Sorted(slices.Values(packages)))
	what := "image of " + strings.Join(packages, ", ")
	if b.Logger == nil {
		b.Logger = slog.New(slog.DiscardHandler)
	}

	cli, err := connectEngine(ctx)
	if err != nil {
		return "", fmt.Errorf("%s: %w", what, err)
	}
	defer func() { _ = cli.Close() }()

	recipe := fmt.Appendf(nil, "FROM %s\nRUN apt-get update \\\n"+
		" && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends %s \\\n"+
		" && rm -rf /var/lib/apt/lists/*\n", debianBase, strings.Join(packages, " "))
	ref := "cartwheel-packages:" + digest(recipe)
	err = ensureImage(ctx, cli, ref, func() error {
		return buildDebianImage(ctx, cli, b.Logger, ref, "packages", recipe, packages)
	})
	return ref, wrapError(err, "%s", what)
}

// PackageVersion returns the upstream version of a Debian package in an image built by
// [PackagesImage].
func PackageVersion(ctx context.Context, image, name string) (version string, err error) {
	cli, err := connectEngine(ctx)
	if err != nil {
		return "", fmt.Errorf("version of %s: %w", name, err)
	}
	defer func() { _ = cli.Close() }()

	err = withTemporaryRun(ctx, cli, image, "version", func(p *podFactory) error {
		id, err := p.startIdleHost(ctx)
		if err == nil {
			version, err = execInContainer(ctx, cli, id, "", "dpkg-query",
				"--show", "--showformat=${source:Upstream-Version}", name)
		}
		return err
	})
	return version, wrapError(err, "version of %s", name)
}
