package docker

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
)

// labelSourceHash marks an image with a program that was compiled from a local Go package. Its
// value is the program's path in the image, a space, and a hash of the program's source.
const labelSourceHash = "cartwheel.source"

// ImageContents returns a short hash of an image that is present. Unlike the image's ID, the hash
// does not depend on when or in which folder the image was built, as long as its build tools
// produce the same files. It reads all files of an image that may have been built here.
func ImageContents(ctx context.Context, ref string) (hash string, err error) {
	defer func() { err = wrapError(err, "image %s", ref) }()

	cli, err := connectEngine(ctx)
	if err != nil {
		return "", err
	}
	defer func() { _ = cli.Close() }()

	found, err := inspectImage(ctx, cli, ref, nil)
	if err != nil {
		return "", err
	}

	engine, err := cli.Info(ctx)
	if err != nil {
		return "", err
	}

	config := found.Config
	if config == nil || isFromRegistry(found.RepoDigests, engine.DriverStatus) && config.Labels[labelImageKind] == "" {
		sum := sha256.Sum256([]byte(strings.Join(found.RootFS.Layers, " ")))
		return fmt.Sprintf("%x", sum[:6]), nil
	}

	// The digest of a layer covers the modification times of its files, so each build changes it.
	return buildImageOnce(ctx, []string{"contents", found.ID}, func(string) (string, error) {
		program, source, _ := strings.Cut(config.Labels[labelSourceHash], " ")
		sum := sha256.New()
		_, _ = fmt.Fprintf(sum, "%q\n", []any{
			config.Entrypoint, config.Cmd, config.Env, config.User, config.WorkingDir, source,
		})
		err := withTemporaryRun(ctx, cli, found.ID, "contents", func(p *podFactory) error {
			id, err := p.createContainer(ctx, peer{}, "contents", containerSpec{
				config: &container.Config{Image: found.ID, Cmd: []string{"never-started"}},
				host:   &container.HostConfig{NetworkMode: "none"},

				platform: parsePlatform(found.Os + "/" + found.Architecture),
			})
			if err != nil {
				return err
			}
			files, err := cli.ContainerExport(ctx, id)
			if err != nil {
				return err
			}
			return errors.Join(writeTarFingerprint(sum, tar.NewReader(files), program), files.Close())
		})
		return fmt.Sprintf("%x", sum.Sum(nil)[:6]), err
	})
}

// isFromRegistry reports whether an image with these digests is known to have been pulled or pushed.
// Containerd's image store gives a digest to every tag, see collectRepoTagsAndDigests in moby.
// docs.docker.com/engine/storage/containerd says how the status of the driver shows that store.
func isFromRegistry(repoDigests []string, driverStatus [][2]string) bool {
	return len(repoDigests) > 0 &&
		!slices.Contains(driverStatus, [2]string{"driver-type", "io.containerd.snapshotter.v1"})
}

// buildByproductPattern matches the logs and caches that a build leaves behind. They contain its
// time.
var buildByproductPattern = regexp.MustCompile(`^/(var/(log|cache|lib/apt/lists)/|etc/shadow-?$|` +
	`root/\.(cache/(go-build|pip)|npm|config/go)/)|/(\.git|__pycache__)(/|$)`)

// comparedJarBytesMax is the size of the largest Java archive that is compared by its entries.
const comparedJarBytesMax = 256 << 20

// writeTarFingerprint writes the names, permissions and contents of the files in an archive, but
// not their times. It leaves out the file at the path except.
func writeTarFingerprint(w io.Writer, files *tar.Reader, except string) error {
	for {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}

		name := path.Join("/", h.Name)
		if name == except || buildByproductPattern.MatchString(name) {
			continue
		}

		_, _ = fmt.Fprintf(w, "\n%q %o %d:%d %q\n", name, h.Mode, h.Uid, h.Gid, h.Linkname)
		if path.Ext(name) == ".jar" && h.Size <= comparedJarBytesMax {
			err = writeJarChecksums(w, files)
		} else {
			_, err = io.Copy(w, files)
		}
		if err != nil {
			return err
		}
	}
}

// writeJarChecksums writes the names and checksums of the entries of a Java archive.
func writeJarChecksums(w io.Writer, jar io.Reader) error {
	data, err := io.ReadAll(jar)
	if err != nil {
		return err
	}
	entries, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil { // the file is no archive after all
		_, err = w.Write(data)
		return err
	}
	for _, f := range entries.File {
		_, _ = fmt.Fprintf(w, "%q %d %x\n", f.Name, f.UncompressedSize64, f.CRC32)
	}
	return nil
}

// goListSourceTemplate makes "go list" print a line for each package outside the standard library,
// with tabs between the package's description, its directory and its files.
const goListSourceTemplate = "{{if not .Standard}}{{.ImportPath}} {{.DefaultGODEBUG}} " +
	"{{with .Module}}{{.GoVersion}}{{end}}\t{{.Dir}}{{range .GoFiles}}\t{{.}}{{end}}" +
	"{{range .SFiles}}\t{{.}}{{end}}{{range .HFiles}}\t{{.}}{{end}}" +
	"{{range .SysoFiles}}\t{{.}}{{end}}{{range .EmbedFiles}}\t{{.}}{{end}}{{end}}"

// sourceHash returns a hash of the toolchain and the files from which a Go package is built. The
// executable cannot serve instead, because it contains the folder and the commit of its source.
// Building with -trimpath would make the store's other modules look like dependencies in a crash.
func (l Local) sourceHash(ctx context.Context, arch string) (string, error) {
	toolchain, err := l.goCommand(ctx, arch, "env", "GOVERSION", "GOFLAGS", "GOEXPERIMENT").Output()
	if err != nil {
		return "", fmt.Errorf("go env: %w", err)
	}

	listed, err := l.goCommand(ctx, arch, "list", "-tags="+l.Tags, "-deps", "-f", goListSourceTemplate).Output()
	if err != nil {
		return "", fmt.Errorf("go list: %w", err)
	}

	parts := [][]byte{toolchain, []byte(l.Tags)}
	for line := range strings.Lines(string(listed)) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		for _, name := range fields[min(2, len(fields)):] {
			data, err := os.ReadFile(filepath.Join(fields[1], name))
			if err != nil {
				return "", err
			}
			parts = append(parts, fmt.Appendln(nil, fields[0], name, digest(data)))
		}
	}
	return digest(parts...), nil
}
