package compat

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// The programs are those of testdata/record/examples.sh.
func TestGoExamplesOfTheLastReleaseCompile(t *testing.T) {
	eachRelease(t, "examples.tar.gz", func(t *testing.T, path string) {
		folders, err := filepath.Glob(filepath.Join(unpack(t, path), "*"))
		if err != nil || len(folders) == 0 {
			t.Fatalf("got %d examples, %v; want some", len(folders), err)
		}

		for _, folder := range folders {
			files, err := filepath.Glob(filepath.Join(folder, "*.go"))
			if err != nil || len(files) == 0 {
				t.Fatalf("%s has %d Go files, %v; want some", folder, len(files), err)
			}

			// This compiles the files and their tests against this module, and links nothing.
			cmd := exec.CommandContext(t.Context(), "go", append([]string{"list", "-export", "-test"}, files...)...)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%s does not compile: %v\n%s", filepath.Base(folder), err, out)
			}
		}
	})
}
