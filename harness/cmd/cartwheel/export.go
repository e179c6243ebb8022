package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/harness/history/edn"
	"cartwheel/harness/suite"
	"cartwheel/store/build"
)

func (a *app) exportCommand() *cobra.Command {
	var asEDN, asIssue bool
	var key string
	c := &cobra.Command{
		Use:   "export FOLDER|FILE",
		Short: "Write a bug report about a run, or convert a history for Jepsen's tools",
		Long: `With --issue it writes a bug report about an invalid run to standard output,
as Markdown: the store's version and settings, the guarantee, the minimal history, the faults and
the command that repeats the run. Secrets are masked. Nothing is sent anywhere.

With --edn it writes the client operations of a run or a history file in a format that Jepsen's
tools can read. That format has no deletes and no siblings, so a history with either is refused.`,
		Example: `  cartwheel export --issue results/latest > issue.md
  cartwheel export --edn results/latest > history.edn`,
		Args: withUsageError(cobra.ExactArgs(1)),
		RunE: func(c *cobra.Command, args []string) error {
			switch {
			case asEDN == asIssue:
				return fmt.Errorf("%w: choose an output format: --edn or --issue", errUsage)
			case asIssue && c.Flags().Changed("key"):
				return fmt.Errorf("%w: --key is for --edn", errUsage)
			case asIssue:
				return suite.WriteIssue(a.out, args[0], "cartwheel "+build.Version())
			}

			name := args[0]
			if info, err := os.Stat(name); err == nil && info.IsDir() {
				name = filepath.Join(name, "history.jsonl")
			}

			h, notes, err := history.ReadFile(name)
			if err != nil {
				return fmt.Errorf("%w: %w", errUsage, err)
			}

			for _, n := range notes {
				a.progressf("%s", n)
			}

			keys, otherModel := map[string]bool{}, false
			h = slices.DeleteFunc(h, func(op harness.Op) bool {
				if op.Process >= 0 {
					keys[op.Key] = true
				}
				if slices.Contains(op.Keys, key) {
					keys[key] = true
					return false
				}
				otherModel = otherModel || op.F == harness.Append || op.IsCustom()
				return c.Flags().Changed("key") && op.Key != key
			})

			switch {
			case c.Flags().Changed("key") && !keys[key]:
				return fmt.Errorf("%w: no operation has the key %q", errUsage, key)
			case !c.Flags().Changed("key") && len(keys) > 1 && !otherModel:
				a.progressf("%d keys: Knossos checks one register, so give it one with --key", len(keys))
			}
			return edn.Write(a.out, h)
		},
	}

	c.Flags().BoolVar(&asEDN, "edn", false, "write EDN, Jepsen's format")
	c.Flags().BoolVar(&asIssue, "issue", false, "write a bug report in Markdown")
	c.Flags().StringVar(&key, "key", "", "only the operations on this key")
	return c
}
