package docker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/client"

	recipes "cartwheel/docker"
)

// debianBase is the base image of host.Dockerfile.
const debianBase = "debian:bookworm-slim"

// baseImageTimeout limits the making of a base image from Debian's packages.
const baseImageTimeout = 10 * time.Minute

// HostImage makes the image of the host containers, unless it is there, and returns its
// name. It builds on Debian's base image if that is present or can be pulled, otherwise
// on one made from Debian's packages. It needs no checkout.
func HostImage(ctx context.Context, _ string, log *slog.Logger) (string, error) {
	cli, err := connectEngine(ctx)
	if err != nil {
		return "", fmt.Errorf("host image: %w", err)
	}
	defer func() { _ = cli.Close() }()
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	return ensureHostImage(ctx, cli, log)
}

// HasHostImage reports whether [HostImage] has nothing to make.
func HasHostImage(ctx context.Context, _ string) (bool, error) {
	cli, err := connectEngine(ctx)
	if err != nil {
		return false, fmt.Errorf("host image: %w", err)
	}
	defer func() { _ = cli.Close() }()
	ref, _, err := hostImageRefAndRecipe()
	if err != nil {
		return false, fmt.Errorf("host image: %w", err)
	}
	return hasImage(ctx, cli, ref)
}

func ensureHostImage(ctx context.Context, cli *client.Client, log *slog.Logger) (string, error) {
	if err := refuseSnap(ctx, cli); err != nil {
		return "", err
	}

	ref, recipe, err := hostImageRefAndRecipe()
	if err != nil {
		return "", fmt.Errorf("host image: %w", err)
	}
	err = ensureImage(ctx, cli, ref, func() error {
		return buildDebianImage(ctx, cli, log, ref, "host", recipe, nil)
	})
	return ref, wrapError(err, "host image")
}

// buildDebianImage builds an image from a Dockerfile that starts from debianBase. If that fails, it
// builds the image from Debian packages: the given ones, or by default those of the host image.
func buildDebianImage(
	ctx context.Context, cli *client.Client, log *slog.Logger, ref, kind string, recipe []byte, packages []string,
) error {
	log.Info("building image, this happens once", "image", ref)
	buildErr := pullForEngine(ctx, cli, debianBase, buildablePullTimeout)
	if buildErr == nil {
		if buildErr = buildImage(ctx, cli, ref, kind, []buildContextFile{{
			name: "Dockerfile", mode: 0o644,
			data: recipe,
		}}); buildErr == nil {
			return nil
		}
	}

	if ctx.Err() != nil {
		return buildErr
	}

	log.Info("base image not usable, making one from Debian's packages", "image", debianBase, "err", buildErr)
	if importErr := importDebianBaseImage(ctx, cli, ref, kind, packages); importErr != nil {
		return errors.Join(buildErr, importErr)
	}
	return nil
}

// hostImageRefAndRecipe names the host image after its recipes, so that it is made again when they
// change.
func hostImageRefAndRecipe() (ref string, recipe []byte, err error) {
	recipe, err = recipes.Recipes.ReadFile("host.Dockerfile")
	if err != nil {
		return "", nil, err
	}
	script, err := recipes.Recipes.ReadFile("base.sh")
	if err != nil {
		return "", nil, err
	}
	return "cartwheel-host:" + digest(recipe, script), recipe, nil
}

// importDebianBaseImage makes an image from Debian's packages.
func importDebianBaseImage(ctx context.Context, cli *client.Client, ref, kind string, packages []string) (err error) {
	version, err := cli.ServerVersion(ctx)
	if err != nil {
		return fmt.Errorf("engine version: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, baseImageTimeout)
	defer cancel()

	dir, err := os.MkdirTemp("", "cartwheel-base-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	script, err := recipes.Recipes.ReadFile("base.sh")
	if err != nil {
		return err
	}

	program, out := filepath.Join(dir, "base.sh"), filepath.Join(dir, "base.tar")
	if err := os.WriteFile(program, script, 0o600); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "sh", append([]string{program, version.Arch, out}, packages...)...)

	// On SIGINT the script removes its temporary files, which it cannot do when killed.
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 10 * time.Second
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("docker/base.sh: %w\n%s", err, output)
	}

	archive, err := os.Open(out)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, archive.Close()) }()

	// Hide Close from the HTTP transport, which would otherwise close our file.
	source := struct{ io.Reader }{archive}
	progress, err := cli.ImageImport(ctx, image.ImportSource{Source: source, SourceName: "-"}, ref, image.ImportOptions{
		Changes: []string{
			`CMD ["sleep", "infinity"]`,
			fmt.Sprintf("LABEL %s=true %s=%s", labelOurs, labelImageKind, kind),
		},
	})
	if err != nil {
		return fmt.Errorf("import: %w", err)
	}
	return wrapError(errors.Join(readProgressStream(progress, nil), progress.Close()), "import")
}
