package main

import (
	"context"
	"fmt"

	"github.com/spf13/pflag"

	"cartwheel/harness/suite"
	"cartwheel/internal/engine/option"
	"cartwheel/internal/search/program"
)

// bugFlags adds the flags that choose a bug for the store.
func bugFlags(f *pflag.FlagSet, b *program.Bug) {
	f.StringVar(&b.Mutant, "mutant", "", mutantUsage)
	overlay, _ := option.Named("overlay")
	f.StringVar(&b.Overlay, overlay.Name, "", overlay.Usage)
}

const (
	mutantUsage = "build the store with this seeded bug, such as M48; docs/DETECTION.md lists them"
)

// builtFlags adds the hidden flags by which a build learns that it has a bug in it.
func builtFlags(f *pflag.FlagSet, k *suite.Knobs) {
	f.StringVar(&k.Mutant, "planted", "", "bug that this build has in it")
	f.BoolVar(&k.Built, "built", false, "this build has the overlay in it")
	_ = f.MarkHidden("planted") // harmless to fail: the flags exist
	_ = f.MarkHidden("built")
}

// errNotReference returns the error for a bug in a third-party store.
func errNotReference(b program.Bug, store string) error {
	return fmt.Errorf("%w: %s: bugs can be seeded only in the reference store, but the run tested %s",
		errUsage, b, store)
}

// withBug runs a command in a build with a bug, and takes over its verdict.
func (a *app) withBug(ctx context.Context, b program.Bug, args ...string) error {
	return b.Build(ctx, a.say, func(binary string) (err error) {
		a.verdict, err = program.Delegate(ctx, a.out, a.err, binary, args...)
		return err
	})
}
