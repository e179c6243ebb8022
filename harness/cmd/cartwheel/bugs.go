package main

import (
	"context"
	"fmt"

	"github.com/spf13/pflag"

	"cartwheel/harness/lab/mutants"
	"cartwheel/harness/launch"
	"cartwheel/harness/launch/option"
	"cartwheel/harness/search"
	"cartwheel/harness/search/program"
)

// addBugFlags adds the flags that choose a bug for the store.
func addBugFlags(f *pflag.FlagSet, b *program.Bug) {
	f.StringVar(&b.Mutant, "mutant", "", mutantUsage)
	overlay, _ := option.Lookup("overlay")
	f.StringVar(&b.Overlay, overlay.Name, "", overlay.Usage)
}

const mutantUsage = "build the store with this seeded bug, such as M48, also to replay or " +
	"shrink a run that had it; harness/lab/mutation/catalogue/README.md lists them"

// addBuiltBugFlags adds the hidden flags that tell a binary which bug it was built with.
func addBuiltBugFlags(f *pflag.FlagSet, j *launch.Job) {
	f.StringVar(&j.Mutant, "planted", "", "the seeded bug that this binary was built with")
	f.BoolVar(&j.BuiltWithOverlay, "built", false, "this binary was built with the overlay")
	_ = f.MarkHidden("planted") // cannot fail: the flags exist
	_ = f.MarkHidden("built")
}

// bugInThirdPartyStoreError returns the error for an attempt to seed a bug in a third-party store.
func bugInThirdPartyStoreError(b program.Bug, store string) error {
	return fmt.Errorf("%w: %s: bugs can be seeded only in the reference store, but the run tested %s",
		errUsage, b, store)
}

// rebuildAndRunWithBug builds this program with a bug, runs a command in that build, and adopts its
// verdict.
func (a *app) rebuildAndRunWithBug(ctx context.Context, b program.Bug, args ...string) error {
	return mutants.BuildWithBug(ctx, b, a.progressf, func(binary string) (err error) {
		a.verdict, err = program.RunInOtherBuild(ctx, a.out, a.err, binary, args...)
		return err
	})
}

// withBugInWorkers calls do. If a search has a bug, it first builds a binary with that bug for the
// workers, and removes it afterwards.
func withBugInWorkers(ctx context.Context, s *search.Search, do func() error) error {
	if !s.Bug.IsSet() {
		return do()
	}
	return mutants.BuildWithBug(ctx, s.Bug, s.Progressf, func(binary string) error {
		s.Program = binary
		return do()
	})
}
