package mutants

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/lab/mutation"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/program"
	"cartwheel/internal/gocommand"
)

// commandPackage is the command's package, relative to the root of a checkout.
const commandPackage = "./harness/cmd/cartwheel"

// A Checkout is the repository around the working directory. It is safe for concurrent use.
type Checkout struct {
	Root string
	Dir  string // a temporary folder for overlays and builds

	mu     sync.Mutex
	builds map[string]func() (string, error) // by overlay
}

// WithCheckout finds the checkout, and removes its temporary folder after use.
func WithCheckout(ctx context.Context, use func(*Checkout) error) (err error) {
	root, err := FindCheckoutRoot(ctx)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "cartwheel-build-")
	if err != nil {
		return fmt.Errorf("make a folder for builds: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	return use(&Checkout{Root: root, Dir: dir, builds: map[string]func() (string, error){}})
}

// FindCheckoutRoot returns the root of the checkout.
func FindCheckoutRoot(ctx context.Context) (string, error) {
	out, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Path}} {{.Dir}}").Output()
	path, dir, _ := strings.Cut(strings.TrimSpace(string(out)), " ")
	if err != nil || path != "cartwheel" {
		return "", fmt.Errorf(
			"%w: this builds the store: run it inside a checkout of cartwheel, with the go command installed", program.ErrUsage)
	}
	return dir, nil
}

// build builds the command with an overlay and the flags of "make build", which lets Go reuse its
// build cache for unchanged packages. The binary has no debug information, but panics still show
// line numbers.
func (c *Checkout) build(ctx context.Context, overlay string) (binary string, err error) {
	dir, err := os.MkdirTemp(c.Dir, "bin-")
	if err != nil {
		return "", fmt.Errorf("go build: %w", err)
	}

	binary = filepath.Join(dir, "cartwheel")
	output, err := gocommand.Run(ctx, c.Root, []string{"CGO_ENABLED=0"}, "build", "-trimpath",
		"-gcflags=all=-dwarf=false", "-ldflags=-s -w", "-overlay", overlay, "-o", binary, commandPackage)
	if err != nil {
		return "", fmt.Errorf("go build: %w\n%s", err, output)
	}
	return binary, nil
}

// BuildWithOverlay builds the command once for each overlay, which may be empty. An error is
// [mutation.ErrBuild].
func (c *Checkout) BuildWithOverlay(ctx context.Context, overlay string) (string, error) {
	c.mu.Lock()
	build := c.builds[overlay]
	if build == nil {
		build = sync.OnceValues(func() (string, error) { return c.build(ctx, overlay) })
		c.builds[overlay] = build
	}
	c.mu.Unlock()
	binary, err := build()
	if err != nil {
		return "", fmt.Errorf("%w: %w", mutation.ErrBuild, err)
	}
	return binary, nil
}

// Simulate runs a simulated test in a build with the test's overlay.
func (c *Checkout) Simulate(ctx context.Context, j launch.Job) (harness.Result, error) {
	binary, err := c.BuildWithOverlay(ctx, j.Overlay)
	if err != nil {
		return harness.Result{}, err
	}
	j.Overlay = "" // the build contains the bug
	child := program.CommandWithoutEnvConfig(ctx, binary, append(j.Arguments(), "--planted", j.Mutant)...)
	return program.RunChildTest(ctx, child, j.Results)
}
