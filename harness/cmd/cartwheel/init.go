package main

import (
	"cmp"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"cartwheel/harness/suite"
	"cartwheel/internal/scaffold"
)

func (a *app) initCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "init [DIRECTORY]",
		Short: "Write a target file, a client and a nightly workflow for your store",
		Long: `Writes cartwheel.yaml, client.py and .github/workflows/cartwheel.yml. The target file uses the
directory's compose file, Dockerfile or Go module, if it has one. Files that exist are kept.`,
		Args: arguments(cobra.MaximumNArgs(1)),
		RunE: func(_ *cobra.Command, args []string) error {
			err := scaffold.Write(append(args, ".")[0], func(path string, kept bool) {
				if kept {
					a.print("kept %s, which exists", path)
				} else {
					a.print("wrote %s", path)
				}
			})
			if err != nil {
				return err
			}
			a.print("next: change do() in client.py so that it calls your store, check cartwheel.yaml,\n" +
				"and add results to .gitignore and .dockerignore. Then run:")
			file := filepath.Join(append(args, "cartwheel.yaml")...)
			a.print("  %s test --target %s", cmp.Or(programName(os.Args[0]), "cartwheel"),
				suite.Quoted(file))
			return nil
		},
	}
}
