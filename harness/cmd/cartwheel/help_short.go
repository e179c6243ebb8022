package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartwheel/harness/launch/runflags"
	"cartwheel/workloads/kv"
)

// A shortHelp is the help of a command with many flags, for users who test their own store.
type shortHelp struct {
	text, examples, flags string
	// descriptions with defaults, for flags whose own also cover the reference store
	flagUsageOverrides map[string]string
}

const targetUsage = `your target file, which "cartwheel init" writes, or a store from ` +
	`"cartwheel targets" (default: cartwheel.yaml, or else the reference store)`

const promisesUsage = "the consistency model, such as eventual, quorum, siblings or " +
	"linearizable; see docs/guides/YOUR-STORE.md (default: the target's)"

const targetNote = `

The store is the one in cartwheel.yaml, the file that "cartwheel init" writes. --target chooses
another one.`

var shortHelps = map[string]shortHelp{
	"test": {
		text: `Starts a store, runs concurrent clients against it while it injects faults, and checks the
history against the store's consistency model. The report is results/latest/index.html.` + targetNote,
		examples: `  cartwheel test
  cartwheel test --workload unique --nemesis partition,power
  cartwheel test --target etcd --nemesis kill`,
		flags: "target compose attach client promises set workload nemesis time rate seed count " +
			"startup settle results",
		flagUsageOverrides: map[string]string{
			"target":   targetUsage,
			"promises": promisesUsage,
			"set":      "a setting of the target, as NAME=VALUE; may be repeated",
			"workload": "what clients do: " + strings.Join(kv.Names(), ", ") +
				", or a program such as ./my.py (default: register; cart for the reference store)",
		},
	},
	"hunt": {
		text: `Tests a store with all workloads and faults that it supports, until the budget is used up. It
names each failure, shrinks the new ones, and writes one page. Known failures do not fail it.
If it is interrupted, the same command resumes it. See docs/guides/HUNTS.md.` + targetNote,
		examples: `  cartwheel hunt --budget 10m
  cartwheel hunt --baseline main --budget 10m --deadline 40m
  cartwheel hunt --nemesis all,-clock --state hunt.json`,
		flags: "target compose attach client promises budget deadline workload nemesis baseline known " +
			"state fail-fast workers junit results",
		flagUsageOverrides: map[string]string{
			"target":    targetUsage,
			"promises":  promisesUsage,
			"budget":    "time for searching and shrinking (default: 30m)",
			"deadline":  "hard limit, by which the report is written and the nodes are removed",
			"workload":  "only these: " + strings.Join(kv.Names(), ", ") + " (default: all that fit)",
			"known":     knownUsage,
			"state":     "file that keeps what was tried and what failed, for the next hunt",
			"fail-fast": "stop all runs at the first new failure",
			"baseline":  "fail only for regressions since this Git revision, image or version",
			"workers":   "clusters at a time (default: as many as the machine has room for)",
		},
	},
	"replay": {
		text: `Repeats a stored run with the same settings, seed and faults. The faults come from schedule.json
in the run's folder, which you may edit. The timing of real nodes varies, so a failure may not recur.`,
		examples: `  cartwheel replay results/latest
  cartwheel replay --image my-store:fixed results/latest`,
		flags: "image results verbose",
	},
}

// realNodeHuntDefaults has what a hunt on real nodes does in place of a simulation's defaults.
var realNodeHuntDefaults = map[string]string{
	"seeds": "as many as fit the budget", "nodes": "the target's", "rate": "drawn for each run",
	"time": "drawn for each run",
}

// addHelpFlags gives all commands the flags --help-all and --help-dev, and shortens --help for some.
func addHelpFlags(root *cobra.Command) {
	full := root.HelpFunc()
	for _, c := range withSubcommands(root) {
		short, has := shortHelps[c.Name()]
		c.InitDefaultHelpFlag()
		all := addHelpVariant(c, "help-all", "help with all flags")
		dev := addHelpVariant(c, "help-dev", "help with the commands and flags for cartwheel's developers")
		all.Hidden, dev.Hidden = !has, true

		c.SetHelpFunc(func(asked *cobra.Command, args []string) {
			if dev.Changed {
				setDeveloperHelpHidden(root, false)
			}
			if has && asked == c && !all.Changed && !dev.Changed {
				short.print(c)
			} else {
				full(asked, args)
			}
		})
		if c.Name() == "hunt" {
			for name, instead := range realNodeHuntDefaults {
				c.Flags().Lookup(name).Usage += ". On real nodes: " + instead + ". In simulation:"
			}
		}
	}
}

// addHelpVariant adds a flag that also sets --help.
func addHelpVariant(c *cobra.Command, name, usage string) *pflag.Flag {
	f := c.Flags().VarPF(c.Flags().Lookup("help").Value, name, "", usage)
	f.NoOptDefVal = "true"
	f.Annotations = map[string][]string{runflags.CommandLineOnly: nil}
	return f
}

// withSubcommands returns a command and all commands below it.
func withSubcommands(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		all = append(all, withSubcommands(sub)...)
	}
	return all
}

func (h shortHelp) print(c *cobra.Command) {
	shown := pflag.NewFlagSet("", pflag.ContinueOnError)
	shown.SortFlags = false
	for name := range strings.FieldsSeq(h.flags) {
		f := *c.Flags().Lookup(name)
		if usage, has := h.flagUsageOverrides[name]; has {
			f.Usage = usage
			f.DefValue = map[string]string{"duration": "0", "int": "0", "stringSlice": "[]"}[f.Value.Type()]
		}
		shown.AddFlag(&f)
	}
	_, _ = fmt.Fprintf(c.OutOrStdout(), "%s\n\nUsage:\n  %s\n\nExamples:\n%s\n\nCommon flags:\n%s\n"+
		"Exit codes: 0 valid, 1 invalid, 2 unknown. All flags: %s --help-all\n",
		h.text, c.UseLine(), h.examples, wrappedFlagUsages(shown), c.CommandPath())
}
