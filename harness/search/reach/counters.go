package reach

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/coverage"
	"strconv"

	"golang.org/x/tools/cover"
)

// BuildFlags returns the "go build" flags that instrument the store for coverage. The main package
// must be instrumented too, or Go records nothing.
func BuildFlags(main string) []string {
	return []string{"-cover", "-covermode=atomic", "-coverpkg=./store/...," + main}
}

func seedDir(dir string, seed uint64) string {
	return filepath.Join(dir, strconv.FormatUint(seed, 10))
}

// Save writes this process's coverage counters, as of the end of a seed, below dir.
func Save(dir string, seed uint64) error {
	dir = seedDir(dir, seed)
	if err := errors.Join(os.MkdirAll(dir, 0o700), coverage.WriteMetaDir(dir),
		coverage.WriteCountersDir(dir)); err != nil {
		return fmt.Errorf("save coverage: %w", err)
	}
	return nil
}

// Take reads and removes what [Save] wrote. It needs the go command.
func Take(ctx context.Context, dir string, seed uint64) ([]*cover.Profile, error) {
	dir = seedDir(dir, seed)
	text := filepath.Join(dir, "profile")
	if output, err := exec.CommandContext(ctx, "go", "tool",
		"covdata", "textfmt", "-i", dir, "-o", text).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("read coverage of seed %d: %w: %s", seed, err, output)
	}
	profiles, err := cover.ParseProfiles(text)
	return profiles, errors.Join(err, os.RemoveAll(dir))
}

// UnitTests runs the store's tests in the checkout at root, and returns their coverage. It leaves
// a profile in dir.
func UnitTests(ctx context.Context, root, dir string) ([]*cover.Profile, error) {
	text := filepath.Join(dir, "tests")
	cmd := exec.CommandContext(ctx, "go", "test", "-short", "-vet=off", "-trimpath", "-gcflags=all=-dwarf=false",
		"-covermode=atomic", "-coverpkg=./store/...", "-coverprofile", text, "./store/...")
	cmd.Dir, cmd.Env = root, append(os.Environ(), "CGO_ENABLED=0")
	if output, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("run the store's tests: %w\n%s", err, output)
	}
	return cover.ParseProfiles(text)
}
