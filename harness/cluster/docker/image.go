package docker

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/build"
	"github.com/docker/docker/client"

	recipes "cartwheel/docker"
	"cartwheel/internal/gocommand"
)

// storeUser is the unprivileged user that owns the data directory in store.Dockerfile.
const storeUser = "65532:65532"

// A Build says what goes into a store image.
type Build struct {
	// the checkout; default: the one that holds the working directory, or installed binaries
	Root    string
	Package string       // main package to build; default ./store/cmd/cartwheeld
	Overlay string       // file for "go build -overlay", which swaps source files; default none
	Logger  *slog.Logger // default discards
}

// StoreImage puts a static binary into an image by itself, without any network. The binary is built
// from a checkout, or was installed with this program. StoreImage returns the image's name, which
// carries a hash of its content: equal binaries share an image, a changed one never takes over
// another's name.
func StoreImage(ctx context.Context, b Build) (string, error) {
	ref, err := ensureStoreImage(ctx, b)
	return ref, wrapError(err, "store image")
}

func ensureStoreImage(ctx context.Context, b Build) (string, error) {
	cli, err := connectEngine(ctx)
	if err != nil {
		return "", err
	}
	defer func() { _ = cli.Close() }()

	if b.Logger == nil {
		b.Logger = slog.New(slog.DiscardHandler)
	}

	recipe, err := recipes.Recipes.ReadFile("store.Dockerfile")
	if err != nil {
		return "", err
	}

	version, err := cli.ServerVersion(ctx)
	if err != nil {
		return "", fmt.Errorf("engine version: %w", err)
	}

	binary, err := b.staticBinary(ctx, version.Arch)
	if err != nil {
		return "", err
	}

	ref := "cartwheel-store:" + digest(recipe, binary)
	err = ensureImage(ctx, cli, ref, func() error {
		b.Logger.Info("building image", "image", ref)
		return buildImage(ctx, cli, ref, "store", []buildContextFile{
			{name: "Dockerfile", mode: 0o644, data: recipe},
			{name: "cartwheeld", mode: 0o755, data: binary},
			{name: "data/", mode: 0o755},
		})
	})
	return ref, err
}

// compile builds the binary for the engine's architecture, which may differ from ours. It omits
// the VCS stamp, so that a commit that does not change the code does not change the image.
//
// The last binary of each name is kept, so that the go command can skip linking if it is up to
// date. A lock makes concurrent runs build it only once.
func compile(ctx context.Context, root string, b Build, arch string) ([]byte, error) {
	name := "program-" + filepath.Base(b.mainPackage())
	l, err := awaitLease(ctx, name)
	if err != nil {
		return nil, err
	}
	defer l.release()

	if info, err := os.Lstat(leaseDir()); err != nil {
		return nil, err
	} else if int(info.Sys().(*syscall.Stat_t).Uid) != os.Getuid() {
		return nil, fmt.Errorf("%s belongs to another user: remove it, or set TMPDIR", leaseDir())
	}

	out := filepath.Join(leaseDir(), name)
	args := []string{ // the compiler's flags are those of the Makefile, to share its cache
		"build", "-trimpath", "-gcflags=all=-dwarf=false", "-buildvcs=false", "-ldflags=-w",
		"-o", out,
	}
	if b.Overlay != "" {
		overlay, err := filepath.Abs(b.Overlay)
		if err != nil {
			return nil, err
		}
		args = append(args, "-overlay", overlay)
	}

	args = append(args, b.mainPackage())
	if output, err := gocommand.Run(ctx, root, gocommand.StaticLinux(arch), args...); err != nil {
		return nil, fmt.Errorf("go build %s: %w\n%s", b.mainPackage(), err, output)
	}
	return os.ReadFile(out)
}

// Tag adds a name to an image. If another image has that name, the name is moved.
func Tag(ctx context.Context, ref, name string) error {
	cli, err := connectEngine(ctx)
	if err != nil {
		return fmt.Errorf("tag %s: %w", ref, err)
	}
	defer func() { _ = cli.Close() }()
	return wrapError(cli.ImageTag(ctx, ref, name), "tag %s as %s", ref, name)
}

// findCheckoutRoot returns the root of the cartwheel source tree that contains dir.
func findCheckoutRoot(dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	for at := dir; ; at = filepath.Dir(at) {
		if _, err := os.Stat(filepath.Join(at, "docker", "host.Dockerfile")); err == nil {
			return at, nil
		}
		if at == filepath.Dir(at) {
			return "", fmt.Errorf("%s is not in a checkout of cartwheel", dir)
		}
	}
}

// digest returns a content hash that is short enough for an image tag.
func digest(parts ...[]byte) string {
	h := sha256.New()
	for _, p := range parts {
		fmt.Fprintf(h, "%d:", len(p))
		h.Write(p)
	}
	return fmt.Sprintf("%x", h.Sum(nil)[:8])
}

// ensureImage builds an image unless it exists. If several processes need the same image, one
// builds it and the others wait.
func ensureImage(ctx context.Context, cli *client.Client, ref string, build func() error) error {
	if exists, err := hasImage(ctx, cli, ref); exists || err != nil {
		return err
	}
	l, err := awaitLease(ctx, "image-"+strings.ReplaceAll(ref, ":", "-"))
	if err != nil {
		return err
	}
	defer l.release()
	if exists, err := hasImage(ctx, cli, ref); exists || err != nil {
		return err
	}
	return build()
}

func hasImage(ctx context.Context, cli *client.Client, ref string) (bool, error) {
	_, err := cli.ImageInspect(ctx, ref)
	if errdefs.IsNotFound(err) {
		return false, nil
	}
	return err == nil, wrapError(err, "image %s", ref)
}

// A buildContextFile goes into a build context. One whose name ends in a slash is a directory.
type buildContextFile struct {
	name string
	mode int64
	data []byte
}

// buildImage builds an image from files that include a Dockerfile. It uses the classic builder,
// because BuildKit needs a session and the recipes use none of its features. The classic builder
// is deprecated, with no removal date (https://docs.docker.com/engine/deprecated/).
func buildImage(ctx context.Context, cli *client.Client, ref, kind string, files []buildContextFile) error {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, f := range files {
		h := &tar.Header{Name: f.name, Mode: f.mode, Size: int64(len(f.data)), Typeflag: tar.TypeReg}
		if strings.HasSuffix(f.name, "/") {
			h.Typeflag = tar.TypeDir
		}
		if err := w.WriteHeader(h); err != nil {
			return err
		}
		if _, err := w.Write(f.data); err != nil {
			return err
		}
	}

	if err := w.Close(); err != nil {
		return err
	}

	built, err := cli.ImageBuild(ctx, &archive, build.ImageBuildOptions{
		Tags: []string{ref}, Labels: map[string]string{labelOurs: "true", labelImageKind: kind},
		Remove: true, ForceRemove: true, Version: build.BuilderV1,
	})
	if err != nil {
		return fmt.Errorf("build %s: %w", ref, err)
	}
	err = readProgressStream(built.Body, nil)
	return wrapError(errors.Join(err, built.Body.Close()), "build %s", ref)
}

// readProgressStream reads an engine's progress stream to its end. It returns the error that the
// stream reports, with the last lines of output. It calls advanced, if not nil, at each sign of
// progress.
func readProgressStream(r io.Reader, advanced func()) error {
	var printed []string
	layers := map[string]string{} // the latest state of each
	for d := json.NewDecoder(r); ; {
		// The API's type JSONMessage: error is deprecated in favour of errorDetail.
		var line struct {
			ID, Status, Stream, Error string
			ProgressDetail            struct{ Current int64 }
			ErrorDetail               struct{ Message string }
		}

		err := d.Decode(&line)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("progress report: %w", err)
		}
		if failed := cmp.Or(line.ErrorDetail.Message, line.Error); failed != "" {
			return fmt.Errorf("%s\n%s", failed, strings.Join(printed, ""))
		}

		// An engine may repeat the state of a layer that has stalled.
		state := fmt.Sprint(line.Status, line.ProgressDetail)
		if advanced != nil && state != layers[line.ID] {
			layers[line.ID] = state
			advanced()
		}
		if line.Stream != "" {
			printed = append(printed, line.Stream)
			printed = printed[max(0, len(printed)-20):]
		}
	}
}
