package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"cartwheel/harness"
	"cartwheel/harness/mutation"
	"cartwheel/harness/suite"
)

// planting says which bug to plant in the simulated store. That store is part of this program, so
// the program is built again with the bug.
type planting struct {
	mutant  string // its id
	overlay string // for "go build -overlay"
}

func (p planting) wanted() bool { return p.mutant != "" || p.overlay != "" }

// flags returns the flag that chooses the bug.
func (p planting) flags() string {
	if p.mutant != "" {
		return "--mutant " + p.mutant
	}
	return "--overlay " + p.overlay
}

// misplaced returns the error for planting a bug in another store.
func (p planting) misplaced(store string) error {
	return fmt.Errorf("%w: %s: bugs are planted in the store of this repository, and the run is of %s",
		errUsage, p.flags(), store)
}

// choose adds the flags that choose the bug.
func (p *planting) choose(f *pflag.FlagSet) {
	f.StringVar(&p.mutant, "mutant", "",
		"plant this bug in the store, such as M48; docs/DETECTION.md lists them")
	f.StringVar(&p.overlay, "overlay", "", overlayUsage)
}

const overlayUsage = `file for "go build -overlay", to plant a bug of your own`

// builtFlags adds the hidden flags by which a build learns that it has a bug in it.
func builtFlags(f *pflag.FlagSet, k *suite.Knobs) {
	f.StringVar(&k.Mutant, "planted", "", "bug that this build has in it")
	f.BoolVar(&k.Built, "built", false, "this build has the overlay in it")
	_ = f.MarkHidden("planted") // harmless to fail: the flags exist
	_ = f.MarkHidden("built")
}

// built returns those flags for a build with the bug.
func (p planting) built() []string {
	return []string{"--planted=" + p.mutant, fmt.Sprint("--built=", p.overlay != "")}
}

// withBug builds this program with a bug, and removes it after use.
func (a *app) withBug(ctx context.Context, p planting, use func(binary string) error) (err error) {
	if p.mutant != "" && p.overlay != "" {
		return fmt.Errorf("%w: give either --mutant or --overlay, not both", errUsage)
	}
	root, err := moduleRoot(ctx)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "cartwheel-planted-")
	if err != nil {
		return fmt.Errorf("plant a bug: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	overlay, err := p.file(root, dir)
	if err != nil {
		return err
	}
	binary := filepath.Join(dir, "cartwheel")
	a.say("  building this command with %s", p.flags())
	if err := buildWith(ctx, root, overlay, binary); err != nil {
		return fmt.Errorf("%s: %w", p.flags(), err)
	}
	return use(binary)
}

// planted builds this program with a bug, runs it with the given arguments, and takes over its
// exit code.
func (a *app) planted(ctx context.Context, p planting, args ...string) error {
	return a.withBug(ctx, p, func(binary string) error { return a.delegate(ctx, binary, args) })
}

// delegate runs a build of this program, and takes over its exit code.
func (a *app) delegate(ctx context.Context, binary string, args []string) error {
	child := exec.CommandContext(ctx, binary, args...)
	child.Stdout, child.Stderr = a.out, a.err
	child.Env = withoutKnobs(os.Environ()) // the arguments have all settings
	// An interrupt from a terminal reaches the child directly. A second one would end it at once,
	// so it gets none from here, but time to write its results.
	child.Cancel = func() error { return os.ErrProcessDone }
	child.WaitDelay = 2 * time.Minute
	err := child.Run()
	var code *exec.ExitError
	if !errors.As(err, &code) {
		return err
	}
	switch code.ExitCode() {
	case exitInvalid:
		a.verdict = harness.Invalid
	case exitUnknown:
		a.verdict = harness.Unknown
	case exitUsage:
		return fmt.Errorf("%w: see above", errUsage)
	default:
		return fmt.Errorf("cartwheel %s: %w", args[0], err)
	}
	return nil
}

// buildWith builds this program with an overlay. Without debug information the build takes a
// quarter less time; panics still show line numbers.
func buildWith(ctx context.Context, root, overlay, binary string) error {
	if err := buildSelf(ctx, root, binary, "-overlay", overlay); err != nil {
		return fmt.Errorf("%w: %w", mutation.ErrBuild, err)
	}
	return nil
}

const selfPackage = "./harness/cmd/cartwheel"

// buildSelf builds this command with more flags. The others are those of "make build", so that
// only what differs is compiled again.
func buildSelf(ctx context.Context, root, binary string, flags ...string) error {
	build := exec.CommandContext(ctx, "go", slices.Concat(
		[]string{"build", "-trimpath", "-gcflags=all=-dwarf=false", "-ldflags=-s -w", "-o", binary},
		flags,
		[]string{selfPackage})...)
	build.Dir = root
	build.Env = append(build.Environ(), "CGO_ENABLED=0")
	if said, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w\n%s", err, said)
	}
	return nil
}

// file returns the overlay for the build.
func (p planting) file(root, dir string) (string, error) {
	if p.mutant == "" {
		if _, err := os.Stat(p.overlay); err != nil {
			return "", fmt.Errorf("%w: overlay: %w", errUsage, err)
		}
		return filepath.Abs(p.overlay)
	}
	all, err := mutation.Catalogue()
	if err != nil {
		return "", err
	}
	i := slices.IndexFunc(all, func(m mutation.Mutant) bool { return m.ID == p.mutant })
	if i < 0 {
		return "", noMutant(p.mutant)
	}
	return mutation.Apply(root, all[i], dir)
}

func noMutant(id string) error {
	return fmt.Errorf("%w: there is no mutant %q: docs/DETECTION.md lists them all", errUsage, id)
}

// moduleRoot returns the root of this repository. The working directory must be inside it.
func moduleRoot(ctx context.Context) (string, error) {
	out, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Path}} {{.Dir}}").Output()
	path, dir, _ := strings.Cut(strings.TrimSpace(string(out)), " ")
	if err != nil || path != "cartwheel" {
		return "", fmt.Errorf(
			"%w: this builds the store: run it inside a checkout of cartwheel, with the go command installed",
			errUsage)
	}
	return dir, nil
}
