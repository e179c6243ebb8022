package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartwheel/harness/launch"
)

// enterSubfolder changes to a folder three levels below a new one, and writes files relative to it.
func enterSubfolder(t *testing.T, files map[string]string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "a", "b", "c")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Chdir(dir)
	for name, text := range files {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// The file has an error, so a command that reads it stops at once, and names the file.
func TestCommandsReadTheNearestTargetFile(t *testing.T) {
	for _, file := range []string{"cartwheel.yaml", "cartwheel.yml", "../cartwheel.yaml", "../../cartwheel.yml"} {
		enterSubfolder(t, map[string]string{file: "no-such-field: 1\n", "../../../cartwheel.yaml": "farther: 1\n"})

		for command, readsFile := range map[string]bool{
			"test":                                   true,
			"hunt --budget 1m":                       true,
			"client check":                           true,
			"test --nodes-at n1=127.0.0.1:1":         true,
			"test --client ./missing":                true,
			"test --target missing.yaml":             false,
			"test --cluster sim --workload missing":  false,
			"hunt --cluster sim --workload missing":  false,
			"test --compose missing --client ./none": false,
			"client check ./missing --at n1":         false,
		} {
			code, _, stderr := cartwheel(nil, strings.Fields(command)...)
			if code != exitUsage || strings.Contains(stderr, "no-such-field") != readsFile {
				t.Errorf("%s beside %s: got exit code %d; want %d, and the file to be read: %t\n%s",
					command, file, code, exitUsage, readsFile, stderr)
			}
		}
	}
}

func TestRepeatLineNamesTheReferenceStoreBesideATargetFile(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("cartwheel.yaml", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := (launch.Job{}).CommandLine(); !strings.Contains(got, "--target cartwheel") {
		t.Errorf("got %q, want --target cartwheel in it", got)
	}
}

func TestTargetFileAboveBringsItsKnownFailures(t *testing.T) {
	enterSubfolder(t, map[string]string{
		"../cartwheel.yaml":       "name: s\nport: 1\nimage: s\nclient: ./missing\n",
		"../cartwheel-known.yaml": "no list\n",
	})
	for _, command := range []string{"hunt", "client check"} {
		expectError(t, strings.Fields(command), "known failures in ../cartwheel-known.yaml")
	}
}

func TestDefaultTargetFileIsNotTakenFromTheTemporaryDirectory(t *testing.T) {
	enterSubfolder(t, map[string]string{"../cartwheel.yaml": ""})
	t.Setenv("TMPDIR", "..")
	if got := launch.DefaultTargetFile("."); got != "" {
		t.Errorf("got %q, want no file", got)
	}
}

func TestDefaultTargetFileIsFoundAboveALink(t *testing.T) {
	enterSubfolder(t, map[string]string{"cartwheel.yaml": ""})
	project, _ := os.Getwd()
	if err := os.Symlink(t.TempDir(), "link"); err != nil {
		t.Fatal(err)
	}
	t.Chdir(filepath.Join(project, "link"))
	if got, want := launch.DefaultTargetFile("."), filepath.Join(project, "cartwheel.yaml"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEmptyNameOfAStoreIsRefused(t *testing.T) {
	enterSubfolder(t, map[string]string{"cartwheel.yaml": "no-such-field: 1\n"})
	for _, command := range []string{
		"test --target", "hunt --target", "client check --target", "doctor --target", "test --cluster sim --target",
		"test --compose", "hunt --attach", "test --nodes-at", "test --ssh", "test --image", "client check --at",
	} {
		args := strings.Fields(command)
		expectError(t, append(args, ""), args[len(args)-1]+" is empty")
	}
}

func expectError(t *testing.T, args []string, want string) {
	t.Helper()
	if code, _, stderr := cartwheel(nil, args...); code != exitUsage || !strings.Contains(stderr, want) {
		t.Errorf("%q: got exit code %d and %q; want %d and %q", args, code, stderr, exitUsage, want)
	}
}
