package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"cartwheel/harness/launch"
	"cartwheel/harness/launch/runflags"
	"cartwheel/harness/verdict/failure"
)

// flagsNamingNodes are the flags that say which nodes to test, without a target.
var flagsNamingNodes = []string{"compose", "attach", "nodes-at", "ssh", "image", "at"}

// refuseEmptyStoreFlags refuses a flag that should name the store or its nodes, but is empty, as
// from a variable that a job has not set. The command would otherwise test a default store.
func refuseEmptyStoreFlags(f *pflag.FlagSet) error {
	for _, name := range append([]string{"target"}, flagsNamingNodes...) {
		if f.Changed(name) && strings.TrimSpace(strings.Join(runflags.Values(f.Lookup(name)), "")) == "" {
			return fmt.Errorf("%w: --%s is empty: give it a value, or leave the flag out", errUsage, name)
		}
	}
	return nil
}

// useDefaultTargetFile sets --target to the nearest target file, unless the flags choose another
// store. Flags that name nodes do so only together with a client.
func useDefaultTargetFile(f *pflag.FlagSet, hasClient bool) error {
	file := launch.DefaultTargetFile(".")
	if file == "" || f.Changed("target") || hasClient && slices.ContainsFunc(flagsNamingNodes, f.Changed) {
		return nil
	}

	// A file in a folder above brings its known failures, unless this folder has a list of its own.
	known := filepath.Join(filepath.Dir(file), failure.KnownFile)
	if f.Lookup("known") != nil && !f.Changed("known") && !fileExists(failure.KnownFile) && fileExists(known) {
		if err := f.Set("known", known); err != nil {
			return err
		}
	}
	return f.Set("target", file)
}

func fileExists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
