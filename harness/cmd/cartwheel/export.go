package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/harness/history/edn"
	"cartwheel/harness/scenario/export"
	"cartwheel/store/build"
)

func (a *app) exportCommand() *cobra.Command {
	scenario := export.Options{Progressf: a.progressf, Program: programName(os.Args[0])}
	var asEDN, asIssue, asScenario bool
	var key string
	c := &cobra.Command{
		Use:   "export FOLDER|FILE",
		Short: "Write a failure as a test or a bug report, or convert a history for Jepsen's tools",
		Long: `With --scenario it writes the failure of an invalid run to standard output, as a short Go test.
It first runs that test on the store in the working directory, so export before you fix the bug.
The exit code is 2 unless the test has failed reliably.

With --issue it writes a bug report about an invalid run to standard output,
as Markdown: the store's version and settings, the claim, the minimal history, the faults and
the command that repeats the run. Secrets are masked. Nothing is sent anywhere.

With --edn it writes the client operations of a run or a history file in a format that Jepsen's
tools can read. That format has no deletes and no siblings, so a history with either is refused.`,
		Example: `  cartwheel export --scenario results/latest > lost_write_test.go
  cartwheel export --issue results/latest > issue.md
  cartwheel export --edn results/latest > history.edn`,
		Args: withUsageError(cobra.ExactArgs(1)),
		RunE: func(c *cobra.Command, args []string) (err error) {
			switch {
			case asScenario && (asEDN || asIssue), !asScenario && asEDN == asIssue:
				return fmt.Errorf("%w: choose an output format: --scenario, --edn or --issue", errUsage)
			case !asEDN && c.Flags().Changed("key"):
				return fmt.Errorf("%w: --key is for --edn", errUsage)
			case !asScenario && (c.Flags().Changed("budget") || c.Flags().Changed("anomaly")):
				return fmt.Errorf("%w: --budget and --anomaly are for --scenario", errUsage)
			case scenario.Budget < 0:
				return fmt.Errorf("%w: --budget %v: must not be negative", errUsage, scenario.Budget)
			case asScenario:
				scenario.Run = args[0]
				a.verdict, err = export.Write(c.Context(), a.out, scenario)
				return err
			case asIssue:
				return writeIssue(a.out, args[0], "cartwheel "+build.Version())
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

			// A history that is refused leaves no half of a file.
			var converted bytes.Buffer
			if err := edn.Write(&converted, h); err != nil {
				return fmt.Errorf("%w: %w", errUsage, err)
			}
			_, err = converted.WriteTo(a.out)
			return err
		},
	}

	c.Flags().BoolVar(&asScenario, "scenario", false, "write a step-by-step test in Go")
	c.Flags().StringVar(&scenario.Anomaly, "anomaly", "", "with --scenario: the kind of anomaly (default: the first)")
	c.Flags().DurationVar(&scenario.Budget, "budget", 10*time.Minute,
		"with --scenario: begin no trial run after this time; 0s writes the test without trying it")
	c.Flags().BoolVar(&asEDN, "edn", false, "write EDN, Jepsen's format")
	c.Flags().BoolVar(&asIssue, "issue", false, "write a bug report in Markdown")
	c.Flags().StringVar(&key, "key", "", "only the operations on this key")
	return c
}
