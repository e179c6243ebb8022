package main

import (
	"os"
	"strings"
	"testing"

	"cartwheel/harness/launch"
)

// The file has an error, so a command that reads it stops at once, and names the file.
func TestCommandsReadTheTargetFileOfTheWorkingDirectory(t *testing.T) {
	for _, file := range []string{"cartwheel.yaml", "cartwheel.yml"} {
		t.Chdir(t.TempDir())
		if err := os.WriteFile(file, []byte("no-such-field: 1\n"), 0o600); err != nil {
			t.Fatal(err)
		}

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
