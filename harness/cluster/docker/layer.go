package docker

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"runtime"
	"runtime/debug"
	"slices"

	"github.com/docker/docker/client"
)

// ProgramImage adds one of our programs to the root folder of the image base, or of an empty one.
// It returns the name of the new image, which carries a hash of its content.
func ProgramImage(ctx context.Context, base string, b Build) (ref string, err error) {
	name := path.Base(b.mainPackage())
	defer func() { err = wrapError(err, "image with %s", name) }()

	arch, err := Arch(ctx)
	if err != nil {
		return "", err
	}

	binary, err := b.ownExecutableOrBuild(ctx, arch)
	if err != nil {
		return "", err
	}

	cli, err := connectEngine(ctx)
	if err != nil {
		return "", err
	}
	defer func() { _ = cli.Close() }()

	if base != "" {
		if err := pullIfMissing(ctx, cli, base); err != nil {
			return "", err
		}
	}
	return addProgramToImage(ctx, cli, base, name, binary)
}

func addProgramToImage(ctx context.Context, cli *client.Client, base, name string, binary []byte) (string, error) {
	if base != "" { // use the image's ID, since its tag may move
		found, err := cli.ImageInspect(ctx, base)
		if err != nil {
			return "", fmt.Errorf("image %s: %w", base, err)
		}
		base = found.ID
	}

	recipe := fmt.Appendf(nil, "FROM %s\nCOPY program /%s\n", cmp.Or(base, "scratch"), name)
	ref := "cartwheel-program:" + digest(recipe, binary)
	return ref, ensureImage(ctx, cli, ref, func() error {
		return buildImage(ctx, cli, ref, "program", []buildContextFile{
			{name: "Dockerfile", mode: 0o644, data: recipe},
			{name: "program", mode: 0o755, data: binary},
		})
	})
}

const ownExecutable = "/proc/self/exe"

// ownExecutableOrBuild returns the running executable if it will do. Otherwise it builds or finds
// the program.
func (b Build) ownExecutableOrBuild(ctx context.Context, arch string) ([]byte, error) {
	if b.isOwnExecutable(arch) {
		return os.ReadFile(ownExecutable)
	}
	return b.staticBinary(ctx, arch)
}

// isOwnExecutable reports whether the running executable is the requested program, and is a static
// Linux binary for arch.
func (b Build) isOwnExecutable(arch string) bool {
	self, ok := debug.ReadBuildInfo()
	return ok && self.Path == path.Join(self.Main.Path, b.mainPackage()) && b.Overlay == "" &&
		runtime.GOOS == "linux" && runtime.GOARCH == arch &&
		slices.Contains(self.Settings, debug.BuildSetting{Key: "CGO_ENABLED", Value: "0"})
}

// Arch returns the engine's architecture, such as amd64.
func Arch(ctx context.Context) (string, error) {
	cli, err := connectEngine(ctx)
	if err != nil {
		return "", err
	}
	defer func() { _ = cli.Close() }()
	version, err := cli.ServerVersion(ctx)
	return version.Arch, wrapError(err, "engine version")
}
