package gittest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// InitAndChdir creates a repository, makes it the working directory, and returns its path. The
// user's configuration of Git does not apply.
func InitAndChdir(t *testing.T) string {
	t.Helper()
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("SKIPPED: needs git")
	}
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("GIT_ALLOW_PROTOCOL", "file")
	t.Chdir(t.TempDir())
	Run(t, "init", "--initial-branch=main")
	return Run(t, "rev-parse", "--show-toplevel")
}

// ShallowClone clones the last commit of a repository into a new working directory.
func ShallowClone(t *testing.T, origin string) {
	t.Helper()
	t.Chdir(t.TempDir())
	Run(t, "clone", "--depth=1", "--recurse-submodules", "--shallow-submodules", "file://"+origin,
		"clone")
	t.Chdir("clone")
}

// Run runs git in the working directory, and returns its output.
func Run(t *testing.T, args ...string) string {
	t.Helper()
	author := []string{"-c", "user.name=test", "-c", "user.email=test@example.org"}
	out, err := exec.CommandContext(t.Context(), "git", append(author, args...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("git %s: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// Files has the texts of files by their names.
type Files map[string]string

// WriteExecutables creates executable files and their directories.
func WriteExecutables(t *testing.T, files Files) {
	t.Helper()
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
}

// Commit writes files, commits the whole working tree, and returns the commit's hash.
func Commit(t *testing.T, files Files) string {
	t.Helper()
	WriteExecutables(t, files)
	Run(t, "add", "--all")
	Run(t, "commit", "--allow-empty", "--message=change")
	return Run(t, "rev-parse", "HEAD")
}

// ExpectFiles checks the texts of files in a directory. A missing file counts as empty.
func ExpectFiles(t *testing.T, dir string, want Files) {
	t.Helper()
	for name, text := range want {
		if got, err := os.ReadFile(filepath.Join(dir, name)); string(got) != text {
			t.Errorf("%s has %q, want %q (%v)", name, got, text, err)
		}
	}
}
