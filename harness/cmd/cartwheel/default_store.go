package main

import (
	"slices"

	"github.com/spf13/pflag"

	"cartwheel/harness/launch"
)

// flagsNamingNodes are the flags that say which nodes to test, without a target.
var flagsNamingNodes = []string{"compose", "attach", "nodes-at", "ssh", "image", "at"}

// useDefaultTargetFile sets --target to the target file of the working directory, unless the flags
// choose another store. Flags that name nodes do so only together with a client.
func useDefaultTargetFile(f *pflag.FlagSet, hasClient bool) error {
	file := launch.DefaultTargetFile(".")
	if file == "" || f.Changed("target") || hasClient && slices.ContainsFunc(flagsNamingNodes, f.Changed) {
		return nil
	}
	return f.Set("target", file)
}
