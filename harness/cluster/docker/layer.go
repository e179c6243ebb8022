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

	if base != "" { // use the image's ID, since its tag may move
		if err := pullIfMissing(ctx, cli, base); err != nil {
			return "", err
		}
		found, err := cli.ImageInspect(ctx, base)
		if err != nil {
			return "", err
		}
		base = found.ID
	}

	recipe := fmt.Appendf(nil, "FROM %s\nCOPY program /%s\n", cmp.Or(base, "scratch"), name)
	ref = "cartwheel-program:" + digest(recipe, binary)
	return ref, ensureImage(ctx, cli, ref, func() error {
		return buildImage(ctx, cli, ref, "program", []buildContextFile{
			{name: "Dockerfile", mode: 0o644, data: recipe},
			{name: "program", mode: 0o755, data: binary},
		})
	})
}

// ownExecutableOrBuild returns the running executable if it is the requested program and is a
// static Linux binary for arch. Otherwise it builds or finds the program.
func (b Build) ownExecutableOrBuild(ctx context.Context, arch string) ([]byte, error) {
	self, ok := debug.ReadBuildInfo()
	if ok && self.Path == path.Join(self.Main.Path, b.mainPackage()) && b.Overlay == "" && runtime.GOOS == "linux" &&
		runtime.GOARCH == arch && slices.Contains(self.Settings, debug.BuildSetting{Key: "CGO_ENABLED", Value: "0"}) {
		return os.ReadFile("/proc/self/exe")
	}
	return b.staticBinary(ctx, arch)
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
