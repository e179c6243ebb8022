package docker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"

	"github.com/docker/docker/client"
)

const shaperPackage = "./harness/cmd/shaper"

// toolsImages has the tools images that this process has made, because finding out that the shaper
// is up to date takes the go command a second.
var toolsImages sync.Map

// ToolsImage builds the host image with the shaper in it, and returns its name. All sidecars run it.
func ToolsImage(ctx context.Context, log *slog.Logger) (string, error) {
	cli, err := connectEngine(ctx)
	if err != nil {
		return "", fmt.Errorf("tools image: %w", err)
	}
	defer func() { _ = cli.Close() }()
	return Options{Logger: log}.withDefaults().ensureToolsImage(ctx, cli)
}

// ensureToolsImage adds the shaper to [Options.HostImage].
func (o Options) ensureToolsImage(ctx context.Context, cli *client.Client) (ref string, err error) {
	key := [...]string{cli.DaemonHost(), o.HostImage, o.Root}
	if known, ok := toolsImages.Load(key); ok {
		if exists, err := hasImage(ctx, cli, known.(string)); exists || err != nil {
			return known.(string), err
		}
	}

	base := o.HostImage
	if base == "" {
		if base, err = ensureHostImage(ctx, cli, o.Logger); err != nil {
			return "", err
		}
	}

	version, err := cli.ServerVersion(ctx)
	if err != nil {
		return "", fmt.Errorf("engine version: %w", err)
	}

	shaper, err := Build{Root: o.Root, Package: shaperPackage}.staticBinary(ctx, version.Arch)
	if errors.Is(err, errNoProgram) && (Build{Package: "./harness/cmd/cartwheel"}).isOwnExecutable(version.Arch) {
		shaper, err = os.ReadFile(ownExecutable) // it is the shaper under that name, see package sidecar
	}
	if err == nil {
		ref, err = addProgramToImage(ctx, cli, base, "shaper", shaper)
	}
	if err != nil {
		return "", fmt.Errorf("tools image: %w", err)
	}

	toolsImages.Store(key, ref)
	return ref, nil
}
