package target

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"cartwheel/harness/engine"
)

func TestRevisionIsUnpackedAsItWasCommitted(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("there is no git")
	}

	t.Chdir(t.TempDir())
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	if err := os.WriteFile("file", []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, args := range []string{
		"init", "add file", "-c user.name=a -c user.email=a@a.example commit -m first", "tag v1",
	} {
		if said, err := exec.Command("git", strings.Fields(args)...).CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v\n%s", args, err, said)
		}
	}
	if err := errors.Join(os.WriteFile("file", []byte("new"), 0o600), os.Mkdir("below", 0o700)); err != nil {
		t.Fatal(err)
	}

	t.Chdir("below")
	dir := t.TempDir()
	if err := extractGitRevision(t.Context(), "v1", dir); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(filepath.Join(dir, "file")); err != nil || string(got) != "old" {
		t.Errorf("got %q, %v; want \"old\"", got, err)
	}

	for _, wrong := range []string{"v2", "--list"} {
		if err := extractGitRevision(t.Context(), wrong, t.TempDir()); !errors.Is(err, engine.ErrInvalid) {
			t.Errorf("%s: got %v, want ErrInvalid", wrong, err)
		}
	}
}
