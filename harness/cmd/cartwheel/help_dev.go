package main

import (
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartwheel/harness/launch/option"
)

// developerCommands serve only the development of cartwheel and of its reference store.
var developerCommands = []string{"sim", "mutants", "anomaly", "paper", "images"}

// developerFlags are those that users of the other commands never type, besides the flags in
// [option.ReferenceGroup].
var developerFlags = []string{
	"mutant", "grpc", "ties", "limit", "on", "pods", // searches of the reference store
	"placement", "faults-until", "ops-until", "gaps", // printed in the commands that repeat runs
	"figures", "record", // benchmarks and generated pages
}

// setDeveloperHelpHidden hides or shows what only developers need. Hidden commands and flags work
// as others do, but are left out of the help, the completions and the man pages. A hidden command
// keeps its own flags in its help.
func setDeveloperHelpHidden(root *cobra.Command, hidden bool) {
	for _, c := range withSubcommands(root) {
		if slices.Contains(developerCommands, c.Name()) {
			c.Hidden = hidden
			continue
		}

		names := developerFlags
		if c.Name() == "replay" { // they describe a simulated seed
			names = slices.Concat(names, simSettingsFlagNames())
		}
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if o, _ := option.Lookup(f.Name); o.Group == option.ReferenceGroup || slices.Contains(names, f.Name) {
				f.Hidden = hidden
			}
		})
	}
}
