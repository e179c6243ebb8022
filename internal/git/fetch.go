package git

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// ErrNoRevision means that neither a repository nor its remote has a revision.
var ErrNoRevision = errors.New("no such Git revision")

// Fetch returns the full hash of a revision, and fetches the commit if the repository lacks it.
// A remote that cannot be reached is not [ErrNoRevision], because the remote may have the commit.
func (r Repository) Fetch(ctx context.Context, revision string) (string, error) {
	lookupErr := fmt.Errorf("%w: %q", ErrNoRevision, revision)
	if strings.ContainsAny(revision, ":*") || strings.IndexAny(revision, "^+-") == 0 {
		return "", lookupErr // git would read it as a refspec, an exclusion or a flag
	}
	if commit, err := r.ResolveCommit(ctx, revision); err == nil {
		return commit, nil
	}

	remote, err := r.defaultRemote(ctx)
	if err != nil {
		return "", err
	} else if remote == "" {
		return "", lookupErr
	}

	shallow, err := r.run(ctx, "rev-parse", "--is-shallow-repository")
	if err != nil {
		return "", err
	}

	fetch := func(ifShallow string, names ...string) error {
		args := []string{"fetch", "--quiet", "--no-tags", "--no-recurse-submodules"}
		if shallow == "true" {
			args = append(args, ifShallow)
		}
		_, err := r.run(ctx, slices.Concat(args, []string{"--", remote}, names)...)
		return err
	}
	if fetch("--depth=1", strings.TrimPrefix(revision, remote+"/")) == nil {
		return r.ResolveCommit(ctx, "FETCH_HEAD")
	}

	// An abbreviated hash or HEAD~3 cannot be fetched by name, and some servers refuse any hash.
	if err := fetch("--unshallow"); err != nil {
		return "", fmt.Errorf("%s is not in this clone, and cannot be fetched: %w", revision, err)
	}

	commit, err := r.ResolveCommit(ctx, revision)
	if err != nil && ctx.Err() == nil {
		return "", lookupErr
	}
	return commit, err
}

// defaultRemote returns "origin" if that remote exists, or else the first remote, or "".
func (r Repository) defaultRemote(ctx context.Context) (string, error) {
	out, err := r.run(ctx, "remote")
	names := strings.Split(out, "\n")
	return names[max(0, slices.Index(names, "origin"))], err
}
