package git

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// CheckOutInto checks a commit out into a new directory with an absolute path, together with its
// submodules. The directory gets its own copy of the repository, because builds often ask Git for
// their version, also in containers. CheckOutInto returns the paths of the submodules that stay
// empty.
func (r Repository) CheckOutInto(ctx context.Context, commit, dir string) (emptySubmodules []string, err error) {
	// The files come first, because a partial clone fetches its missing objects to write them.
	if err := r.checkOutFiles(ctx, commit, dir); err != nil {
		return nil, err
	}

	checkout, err := r.copyGitDirectory(ctx, commit, dir)
	if err != nil {
		return nil, err
	}
	return r.unpackSubmodules(ctx, checkout)
}

// checkOutFiles checks a commit out with a temporary index. "git archive" would leave out the files
// that have the attribute export-ignore, which projects often give to their tests and Dockerfiles.
func (r Repository) checkOutFiles(ctx context.Context, commit, dir string) (err error) {
	scratch, err := os.MkdirTemp("", "cartwheel-index-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	r.env = []string{"GIT_INDEX_FILE=" + filepath.Join(scratch, "index"), "GIT_WORK_TREE=" + dir}
	_, err = r.run(ctx, "read-tree", "-u", "--reset", "--no-sparse-checkout", "--no-recurse-submodules", commit)
	return err
}

// copyGitDirectory gives the files of a commit in dir a repository with that commit as its HEAD.
// "git clone" cannot do that for partial clones, or for the fetched commits of shallow ones. See
// gitrepository-layout(5) for the names of the files.
func (r Repository) copyGitDirectory(ctx context.Context, commit, dir string) (Repository, error) {
	source, err := r.run(ctx, "rev-parse", "--git-common-dir")
	if err != nil {
		return Repository{}, err
	}
	if !filepath.IsAbs(source) {
		source = filepath.Join(r.Root, source)
	}

	gitDir := filepath.Join(dir, ".git")
	for _, name := range []string{"objects", "refs", "packed-refs", "reftable", "shallow", "config", "info", "HEAD"} {
		if err := copyTree(filepath.Join(source, name), filepath.Join(gitDir, name), name == "objects"); err != nil {
			return Repository{}, err
		}
	}

	// In a Git hook, the inherited variables would lead these commands to the user's repository.
	checkout := Repository{Root: dir, env: []string{
		"GIT_DIR=" + gitDir, "GIT_WORK_TREE=" + dir, "GIT_INDEX_FILE=" + filepath.Join(gitDir, "index"),
		"GIT_COMMON_DIR=" + gitDir,
	}}
	for _, args := range [][]string{
		{"config", "core.bare", "false"},
		{"config", "core.worktree", ".."},
		{"config", "core.sparseCheckout", "false"},
		{"update-ref", "--no-deref", "HEAD", commit},
		{"reset", "--quiet", "--no-recurse-submodules"},
	} {
		if _, err := checkout.run(ctx, args...); err != nil {
			return Repository{}, err
		}
	}
	return checkout, nil
}

// copyTree copies a file or a directory, if it exists. Immutable files are linked where possible.
func copyTree(from, to string, immutable bool) error {
	info, err := os.Stat(from)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !info.IsDir() && immutable && os.Link(from, to) == nil:
		return nil
	case !info.IsDir():
		return copyFile(from, to)
	}

	entries, err := os.ReadDir(from)
	if err := errors.Join(err, os.MkdirAll(to, 0o777)); err != nil {
		return err
	}
	for _, entry := range entries {
		if err := copyTree(filepath.Join(from, entry.Name()), filepath.Join(to, entry.Name()), immutable); err != nil {
			return err
		}
	}
	return nil
}

func copyFile(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }()

	destination, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return err
	}
	_, err = io.Copy(destination, source)
	return errors.Join(err, destination.Close())
}
