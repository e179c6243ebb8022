package target

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"

	"cartwheel/harness/cluster/docker"
	"cartwheel/internal/engine"
)

// RevisionImage builds the image of the reference store as it is in a commit, tag or branch.
func RevisionImage(ctx context.Context, revision string) (image string, err error) {
	dir, err := os.MkdirTemp("", "cartwheel-revision-")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := unpackRevision(ctx, revision, dir); err != nil {
		return "", err
	}
	return docker.StoreImage(ctx, docker.Build{Root: dir})
}

// unpackRevision writes the files of a Git revision into dir. It uses the repository that contains
// the working directory, and does not modify it.
func unpackRevision(ctx context.Context, revision, dir string) error {
	git := func(args ...string) ([]byte, error) {
		out, err := exec.CommandContext(ctx, "git", args...).Output()
		if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && ctx.Err() == nil {
			err = engine.Invalidf("git: %s", bytes.TrimSpace(exit.Stderr))
		}
		return out, err
	}
	root, err := git("rev-parse", "--show-toplevel")
	if err != nil {
		return err
	}
	data, err := git("-C", string(bytes.TrimSpace(root)), "archive", "--format=zip", "-0", "--",
		revision)
	if err != nil {
		return err
	}
	files, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return fmt.Errorf("read the archive of %s: %w", revision, err)
	}
	return os.CopyFS(dir, files)
}
