package docker

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"strings"
	"sync"

	"cartwheel/internal/git"
)

// A Dockerfile says how to build a user's image.
type Dockerfile struct {
	Context string   // a directory or a URL
	File    string   // default: Dockerfile in the context
	Inline  string   // the text of the file, if there is none
	Flags   []string // of "docker build"
}

// imagesBuiltFromSource has the images that this process has built from a user's sources. All runs
// of a hunt must test the same code, even if the user edits it meanwhile.
var imagesBuiltFromSource sync.Map

// buildImageOnce returns the image that was built for a description, or builds it.
func buildImageOnce(ctx context.Context, description any, build func(key string) (string, error)) (string, error) {
	key := digest(fmt.Appendf(nil, "%#v", description))
	l, err := awaitLease(ctx, "source-"+key)
	if err != nil {
		return "", err
	}
	defer l.release()

	if ref, ok := imagesBuiltFromSource.Load(key); ok {
		return ref.(string), nil
	}

	ref, err := build(key)
	if err == nil {
		imagesBuiltFromSource.Store(key, ref)
	}
	return ref, err
}

// DockerfileImage builds an image once in a process, and returns a name that depends on its
// content. It runs the docker command, which has BuildKit, .dockerignore and the user's logins.
func DockerfileImage(ctx context.Context, d Dockerfile) (string, error) {
	ref, err := buildImageOnce(ctx, d, func(key string) (string, error) {
		cli, err := connectEngine(ctx)
		if err != nil {
			return "", err
		}
		defer func() { _ = cli.Close() }()

		latest := "cartwheel-build:latest-" + key
		cmd := exec.CommandContext(ctx, "docker", "build", "--force-rm", "--tag", latest,
			"--label", labelImageKind+"=build")
		if d.Inline != "" {
			d.File, cmd.Stdin = "-", strings.NewReader(d.Inline)
		}
		if d.File != "" {
			cmd.Args = append(cmd.Args, "--file", d.File)
		}
		cmd.Args = append(cmd.Args, d.Flags...)

		// Cargo and make decide by timestamps. With shared cache mounts, they would put the baseline's
		// code into the user's next build.
		if baseline := git.BaselineOf(d.Context); baseline != "" {
			cmd.Args = append(cmd.Args, "--build-arg=BUILDKIT_CACHE_MOUNT_NS="+baseline)
		}
		cmd.Args = append(cmd.Args, "--", d.Context)

		// In containerd's image store an attestation changes each build's ID (moby/moby#48391).
		cmd.Env = append(cmd.Environ(), "BUILDX_NO_DEFAULT_ATTESTATIONS=1")
		if host := cli.DaemonHost(); strings.HasPrefix(host, "unix://") { // see [perUserEngineSockets]
			cmd.Env = append(cmd.Env, "DOCKER_HOST="+host)
		}
		if output, err := cmd.CombinedOutput(); err != nil {
			lines := bytes.SplitAfter(bytes.TrimSpace(output), []byte("\n"))
			return "", fmt.Errorf("%w\n%s", err, bytes.Join(lines[max(0, len(lines)-30):], nil))
		}

		built, err := cli.ImageInspect(ctx, latest)
		if err != nil {
			return "", err
		}
		ref := "cartwheel-build:" + digest([]byte(built.ID))
		return ref, cli.ImageTag(ctx, built.ID, ref)
	})
	return ref, wrapError(err, "docker build %s", d.Context)
}
