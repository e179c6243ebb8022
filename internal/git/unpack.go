package git

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// submoduleEntry begins the line of a submodule in the output of git-ls-tree(1).
const submoduleEntry = "160000 commit "

// Unpack writes the files of a commit into a directory with an absolute path. The files include
// those of the submodules that are checked out in the repository.
func (r Repository) Unpack(ctx context.Context, commit, dir string) error {
	if err := r.writeFiles(ctx, commit, dir); err != nil {
		return err
	}
	entries, err := r.list(ctx, "ls-tree", "-z", "-r", commit)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		entry, isSubmodule := strings.CutPrefix(entry, submoduleEntry)
		if !isSubmodule {
			continue
		}
		pinned, path, _ := strings.Cut(entry, "\t")
		submodule := Repository{Root: filepath.Join(r.Root, path)}
		if _, err := os.Stat(filepath.Join(submodule.Root, ".git")); err != nil {
			continue
		}
		if _, err := submodule.Fetch(ctx, pinned); err != nil {
			// The error is not wrapped, because the revision that the caller named does exist.
			return fmt.Errorf("submodule %s: %v", path, err)
		}
		if err := submodule.Unpack(ctx, pinned, filepath.Join(dir, path)); err != nil {
			return err
		}
	}
	return nil
}

// writeFiles checks a commit out with a temporary index. "git archive" would leave out the files
// that have the attribute export-ignore, which projects often give to their tests and Dockerfiles.
func (r Repository) writeFiles(ctx context.Context, commit, dir string) (err error) {
	scratch, err := os.MkdirTemp("", "cartwheel-index-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	r.env = []string{"GIT_INDEX_FILE=" + filepath.Join(scratch, "index"), "GIT_WORK_TREE=" + dir}
	_, err = r.run(ctx, "read-tree", "-u", "--reset", "--no-sparse-checkout",
		"--no-recurse-submodules", commit)
	return err
}
