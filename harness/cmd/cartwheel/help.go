package main

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartwheel/harness/launch/option"
	"cartwheel/store/manual"
)

// A helpGroup is a heading in the help, and the names of the commands or flags below it. A name
// that ends with "-" is a prefix.
type helpGroup struct{ title, names string }

var commandGroups = []helpGroup{
	{"Test a store", "init test hunt regress findings targets client doctor clean"},
	{"Examine results", "serve check replay shrink export"},
	{"Develop cartwheel (most need a checkout)", strings.Join(developerCommands, " ")},
	{"Other", "version help"},
}

// flagGroups has the flags that only some commands define. Those in [option.Table] name their group
// themselves, and come first, beginning with --target.
var flagGroups = []helpGroup{
	{"Seeds", "budget deadline baseline last-good overtime known state fail-fast seeds first workers limit " +
		"keep-going allow-unknown"},
	{option.StoreGroup, ""},
	{option.LoadGroup, "count"},
	{option.ResultsGroup, "junit summary verbose"},
	{option.TimeoutsGroup, ""},
	{option.CrashesGroup, ""},
	{"Distributed search", "part parts folder shrink on pods"},
	{"Kubernetes", "k8s-"},
	{option.ReferenceGroup, "grpc ties mutant"},
	{"Other", ""}, // all that remain
}

// helpWidth is the column at which descriptions of flags are wrapped.
const helpWidth = 100

// printUsage replaces Cobra's usage text by one that groups commands and flags by who needs them.
func printUsage(c *cobra.Command) error {
	var b strings.Builder
	fmt.Fprintf(&b, "Usage:\n  %s\n", c.UseLine())
	if c.HasAvailableSubCommands() {
		fmt.Fprintf(&b, "  %s [command]\n", c.CommandPath())
	}
	if c.HasExample() {
		fmt.Fprintf(&b, "\nExamples:\n%s\n", c.Example)
	}
	if c.HasAvailableSubCommands() {
		b.WriteString("\nAvailable Commands:\n" + subcommandsHelp(c))
	}

	b.WriteString("\nFlags:\n" + flagHelp(c.Flags()))
	if c.HasAvailableSubCommands() {
		fmt.Fprintf(&b, "\nUse \"%s [command] --help\" for more about a command.\n", c.CommandPath())
	}
	_, err := fmt.Fprint(c.OutOrStderr(), b.String())
	return err
}

func subcommandsHelp(c *cobra.Command) (text string) {
	line := func(sub *cobra.Command) string { return fmt.Sprintf("  %-9s %s\n", sub.Name(), sub.Short) }
	if c.HasParent() {
		for _, sub := range c.Commands() {
			text += line(sub)
		}
		return text
	}

	for _, g := range commandGroups {
		var lines strings.Builder
		for name := range strings.FieldsSeq(g.names) {
			if sub, _, err := c.Find([]string{name}); err == nil && !sub.Hidden {
				lines.WriteString(line(sub))
			}
		}
		if lines.Len() > 0 {
			text += "\n " + g.title + "\n" + lines.String()
		}
	}
	return text
}

// flagHelp formats the flags of a command. Only commands that run tests have enough flags to need
// groups.
func flagHelp(flags *pflag.FlagSet) (text string) {
	if flags.Lookup("nemesis") == nil {
		return wrappedFlagUsages(flags)
	}

	listed := map[string]bool{}
	for i, g := range flagGroups {
		group := pflag.NewFlagSet(g.title, pflag.ContinueOnError)
		group.SortFlags = false
		target, _ := option.Lookup("target")
		for _, o := range append([]option.Option{target}, option.Table...) {
			f := flags.Lookup(o.Name)
			// In a search, --seed is only another name for --first.
			if f != nil && f.Name == o.Name && o.Group == g.title && group.Lookup(o.Name) == nil {
				group.AddFlag(f)
			}
		}

		for name := range strings.FieldsSeq(g.names) {
			flags.VisitAll(func(f *pflag.Flag) {
				if f.Name == name || strings.HasSuffix(name, "-") && strings.HasPrefix(f.Name, name) {
					group.AddFlag(f)
				}
			})
		}

		flags.VisitAll(func(f *pflag.Flag) {
			if i == len(flagGroups)-1 && !listed[f.Name] {
				group.AddFlag(f)
			}
		})

		group.VisitAll(func(f *pflag.Flag) { listed[f.Name] = true })
		if group.HasAvailableFlags() {
			text += "\n " + g.title + "\n" + wrappedFlagUsages(group)
		}
	}
	return text
}

var (
	splitDefault = regexp.MustCompile(` \(default\n( +)`)
	// pflag prints these for types that it does not know. They mean that the flag is not set.
	zeroDefault = regexp.MustCompile(`\s+\(default\s+(0s|\[\])\)`)
)

// wrappedFlagUsages describes flags, and keeps "(default VALUE)" on one line.
func wrappedFlagUsages(flags *pflag.FlagSet) string {
	text := zeroDefault.ReplaceAllString(flags.FlagUsagesWrapped(helpWidth), "")
	return splitDefault.ReplaceAllString(manual.WithoutSwitchValues(text), "\n$1(default ")
}
