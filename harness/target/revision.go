package target

import (
	"context"
	"errors"
	"os"

	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/engine"
	"cartwheel/internal/git"
)

// RevisionImage builds the image of the reference store as it is in a commit, tag or branch.
func RevisionImage(ctx context.Context, revision string) (image string, err error) {
	dir, err := os.MkdirTemp("", "cartwheel-revision-")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := extractGitRevision(ctx, revision, dir); err != nil {
		return "", err
	}
	return docker.StoreImage(ctx, docker.Build{Root: dir})
}

// extractGitRevision writes the files of a Git revision into dir. It uses the repository that
// contains the working directory, and does not modify it.
func extractGitRevision(ctx context.Context, revision, dir string) error {
	repository, err := git.Open(ctx, ".")
	if err != nil {
		return engine.Invalidf("%w", err)
	}
	commit, err := repository.ResolveCommit(ctx, revision)
	if err != nil {
		return engine.Invalidf("there is no revision %q: %w", revision, err)
	}
	_, err = repository.CheckOutInto(ctx, commit, dir) // the reference store has no submodules
	return err
}
