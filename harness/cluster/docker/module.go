package docker

import (
	"bytes"
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"cartwheel/internal/gocommand"
)

// goProgressLines matches the go command's lines of progress. Hundreds of them may precede an
// error.
var goProgressLines = regexp.MustCompile(`(?m)^go: downloading .*\n`)

// labelVersion is the label that holds the module version of an image built by [ModuleImage].
const labelVersion = "cartwheel.version"

// A Module is a program that is built from a published Go module, without cgo.
type Module struct {
	Package string // import path of the main package; required
	Version string // as for "go get": v1.35.2, or v1.35 for the newest of these; required
	Program string // its name in /usr/local/bin; required
	Tags    string // build tags, separated by commas
	Base    string // the image to which it is added; default: an empty one
}

// ModuleImage builds an image with a third-party Go program, unless it exists, and returns its
// name. It needs the go command, but no image registry. The name depends only on m, so a later
// call builds and downloads nothing, and v1.35 keeps the patch version that it first resolved to.
func ModuleImage(ctx context.Context, b Build, m Module) (string, error) {
	what := m.Package + "@" + m.Version
	if b.Logger == nil {
		b.Logger = slog.New(slog.DiscardHandler)
	}

	cli, err := connectEngine(ctx)
	if err != nil {
		return "", fmt.Errorf("image of %s: %w", what, err)
	}
	defer func() { _ = cli.Close() }()

	recipe := programRecipe(m.Base, m.Program)
	ref := "cartwheel-module:" + digest(recipe, []byte(what+m.Tags))
	err = ensureImage(ctx, cli, ref, func() error {
		b.Logger.Info("building image, this happens once", "image", ref, "module", what)
		engine, err := cli.ServerVersion(ctx)
		if err != nil {
			return fmt.Errorf("engine version: %w", err)
		}
		binary, version, err := m.compile(ctx, engine.Arch)
		if err != nil {
			return err
		}
		labelled := fmt.Appendf(recipe, "LABEL %s=%q\n", labelVersion, version)
		return buildImage(ctx, cli, ref, "module", programContext(labelled, binary))
	})
	return ref, wrapError(err, "image of %s", what)
}

// compile builds the program as a dependency of an empty module. "go install" would refuse modules
// with replace directives, such as etcd's.
func (m Module) compile(ctx context.Context, arch string) (binary []byte, version string, err error) {
	dir, err := os.MkdirTemp("", "cartwheel-module-")
	if err != nil {
		return nil, "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	// Since Go 1.27, golang.org/x/net/http2 wraps net/http by default, and its first such version
	// lacks names that gRPC needs. The tag keeps the original implementation.
	tags := strings.TrimSuffix("http2legacy,"+m.Tags, ",")
	env := append(gocommand.StaticLinux(arch), "GOWORK=off")
	for _, args := range [][]string{
		{"mod", "init", "image"},
		{"get", m.Package + "@" + m.Version},
		{"build", "-mod=mod", "-trimpath", "-ldflags=-s -w", "-tags=" + tags, "-o", "program", m.Package},
	} {
		if output, err := gocommand.Run(ctx, dir, env, args...); err != nil {
			output = goProgressLines.ReplaceAll(output, nil)
			return nil, "", fmt.Errorf("go %s: %w\n%s", args[0], err, bytes.TrimSpace(output))
		}
	}

	if binary, err = os.ReadFile(filepath.Join(dir, "program")); err != nil {
		return nil, "", err
	}

	info, err := buildinfo.Read(bytes.NewReader(binary))
	if err != nil {
		return nil, "", fmt.Errorf("%s is not a main package: %w", m.Package, err)
	}
	return binary, strings.TrimPrefix(info.Main.Version, "v"), nil
}

// StoreVersion returns the version of the store in an image: the module's version for a
// [ModuleImage], and the first package's for a [PackagesImage]. It returns "" for other images.
func StoreVersion(ctx context.Context, image string, packages []string) (string, error) {
	cli, err := connectEngine(ctx)
	if err != nil {
		return "", fmt.Errorf("version of %s: %w", image, err)
	}
	defer func() { _ = cli.Close() }()

	found, err := cli.ImageInspect(ctx, image)
	if err != nil || found.Config == nil {
		return "", wrapError(err, "version of %s", image)
	}

	kind := found.Config.Labels[labelImageKind]
	if !slices.ContainsFunc(found.RepoTags, func(name string) bool { return isTagOfKind(name, kind) }) {
		return "", nil
	}
	if kind == "packages" && len(packages) > 0 {
		return PackageVersion(ctx, image, packages[0])
	}
	return found.Config.Labels[labelVersion], nil
}
