package git

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"strings"
	"time"
)

// A Repository is a Git working tree.
type Repository struct {
	Root string // absolute, and without symbolic links
	env  []string
}

// Open returns the repository that contains a directory.
func Open(ctx context.Context, dir string) (Repository, error) {
	root, err := Repository{Root: dir}.run(ctx, "rev-parse", "--show-toplevel")
	return Repository{Root: root}, err
}

// run returns the output of a git command, without the last line break.
func (r Repository) run(ctx context.Context, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "git", args...)
	cmd.Dir, cmd.Stderr, cmd.WaitDelay = r.Root, &stderr, time.Second
	cmd.Env = append(append(cmd.Environ(), "GIT_TERMINAL_PROMPT=0"), r.env...)
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", args[0], cmp.Or(ctx.Err(), err), bytes.TrimSpace(stderr.Bytes()))
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}

// runNULSeparated runs a git command that has the flag -z, and returns the entries of its output.
func (r Repository) runNULSeparated(ctx context.Context, args ...string) ([]string, error) {
	out, err := r.run(ctx, args...)
	return strings.FieldsFunc(out, func(c rune) bool { return c == 0 }), err
}

// ResolveCommit returns the full hash of a revision that the repository has.
func (r Repository) ResolveCommit(ctx context.Context, revision string) (string, error) {
	return r.run(ctx, "rev-parse", "--verify", "--end-of-options", revision+"^{commit}")
}

// TreeHash returns the hash of a commit's files. Commits with equal files have the same tree.
func (r Repository) TreeHash(ctx context.Context, commit string) (string, error) {
	return r.run(ctx, "rev-parse", "--verify", "--end-of-options", commit+"^{tree}")
}

// UncommittedPatch returns the uncommitted changes of tracked files as a patch, or "" if there are
// none.
func (r Repository) UncommittedPatch(ctx context.Context) (string, error) {
	return r.run(ctx, "diff",
		"--binary", "--no-ext-diff", "--no-textconv", "--submodule=diff", "--ignore-submodules=untracked", "HEAD", "--")
}

// UntrackedFiles lists the untracked files, relative to the root. A directory without tracked files
// is one entry. Files that .gitignore matches are listed only if withIgnored is set.
func (r Repository) UntrackedFiles(ctx context.Context, withIgnored bool) ([]string, error) {
	args := []string{"ls-files", "-z", "--others", "--directory", "--no-empty-directory"}
	if !withIgnored {
		args = append(args, "--exclude-standard")
	}
	return r.runNULSeparated(ctx, args...)
}
