package main

import (
	"cmp"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"cartwheel/harness/target/scaffold"
	"cartwheel/internal/plaintext"
)

// noteUnusedTargetFile says that a command tests the reference store, if no flag chooses a store
// and the working directory has a target file. Users expect that file to be read.
func (a *app) noteUnusedTargetFile(c *cobra.Command) {
	choosesStore := slices.ContainsFunc(flagsImplyingRealNodes, c.Flags().Changed)
	if _, err := os.Stat(scaffold.TargetFile); err != nil || choosesStore {
		return
	}

	a.linesBelowScreen = 2
	program := plaintext.ShellWord(cmp.Or(programName(os.Args[0]), "cartwheel"))
	a.print("note: this is a %s of cartwheel's reference store, not of your store. To test yours:\n  %s %s --target %s",
		c.Name(), program, c.Name(), scaffold.TargetFile)
}
