package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/launch"
	"cartwheel/harness/reference"
	"cartwheel/harness/target"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/plaintext"
	"cartwheel/internal/secret"
)

func (a *app) targetsCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "targets [NAME]",
		Short: "List the stores that can be tested, or describe one",
		Args:  withUsageError(cobra.MaximumNArgs(1)),
		RunE: func(_ *cobra.Command, args []string) error {
			var b strings.Builder
			if len(args) > 0 {
				s, err := launch.NamedStore(args[0])
				if err != nil {
					return fmt.Errorf("%w: %w", errUsage, err)
				}
				describeStore(&b, s, plaintext.ShellWord(args[0]))
			} else if err := listStores(&b); err != nil {
				return err
			}
			_, err := fmt.Fprint(a.out, plaintext.EscapeMultiline(b.String()))
			return err
		},
	}
}

func listStores(b *strings.Builder) error {
	all, err := launch.BuiltinStores()
	if err != nil {
		return err
	}

	experimental := slices.DeleteFunc(slices.Clone(all), func(s target.Store) bool { return !s.Untried })
	all = slices.DeleteFunc(slices.Clone(all), func(s target.Store) bool { return s.Untried })
	for i, s := range append(all, experimental...) {
		if i == len(all) {
			b.WriteString("Experimental: these have never run against their servers.\n\n")
		}
		fmt.Fprintf(b, "%s: %s\n", s.Name, s.Doc)
		fmt.Fprintf(b, "  model     %s\n", describeStoreModel(s))
		if text := describeTestedServers(s); text != "" {
			fmt.Fprintf(b, "  tried     %s\n", text)
		}
		fmt.Fprintf(b, "  runs in   %s\n", strings.Join(supportedClusters(s), ", "))
		for _, o := range s.Settings {
			fmt.Fprintf(b, "  setting   %s\n", formatSettingValues(o))
		}
		fmt.Fprintf(b, "  try       %s\n\n", s.TestCommand(s.Name, ""))
	}

	b.WriteString("\"cartwheel targets NAME\" describes a store.\n" +
		"Yours: docs/guides/YOUR-STORE.md shows how to test a store that is not here, in five minutes.\n")
	return nil
}

// describeTestedServers describes which real servers the target has been tested against.
func describeTestedServers(s target.Store) string {
	if s.Untried {
		return strings.TrimSuffix("not yet tried against a real server: "+s.Tried, ": ")
	}
	return s.Tried
}

// describeStore writes the description of a store. name is its name on the command line.
func describeStore(b *strings.Builder, s target.Store, name string) {
	fmt.Fprintf(b, "%s: %s\n", s.Name, s.Doc)
	if text := describeTestedServers(s); text != "" {
		fmt.Fprintf(b, "\nTried\n  %s\n", text)
	}

	fmt.Fprintf(b, "\nConsistency model\n  %s\n", describeStoreModel(s))
	if s.Claims != nil {
		if c, err := s.Claims(thirdparty.DefaultSettings(s.Settings)); err == nil && c.Repair == harness.RepairNever {
			b.WriteString("  but with repair: never, nodes may disagree where a fault or an error affected a write\n")
		}
	}
	describeModels(b, s)
	for _, w := range s.Weaker {
		fmt.Fprintf(b, "  with --set %s only %s\n", w.Setting, describeModel(w.Model))
	}

	if len(s.Weaker) > 0 {
		b.WriteString("  Runs expect the first. --promises NAME expects another.\n")
	}
	if len(s.Settings) > 0 {
		b.WriteString("\nSettings\n")
	}

	for _, o := range s.Settings {
		fmt.Fprintf(b, "  %s\n", formatSettingValues(o))
		if o.Doc != "" {
			fmt.Fprintf(b, "    %s\n", o.Doc)
		}
		if o.Attached != "" {
			shown := secret.RedactValues(o.Name, append([]string{o.Attached}, o.Values...))[0]
			fmt.Fprintf(b, "    with --attach the default is %s\n", shown)
		}
	}

	describeTimes(b, s)
	if s.Name == harness.ReferenceStoreName && s.Protocol == nil { // not a target file of that name
		fmt.Fprintf(b, "\nSettings, for --set NAME=VALUE\n%s", formatColumns(reference.SettingNames()))
		describeReferenceWorkloads(b)
	}
	if len(s.Published) > 0 {
		b.WriteString("\nPublished\n")
	}

	for _, p := range s.Published {
		fmt.Fprintf(b, "  %s\n    %s: %s\n", p.What, p.By, p.Source)
		if p.Test != "" {
			fmt.Fprintf(b, "    %s\n", s.Reproduce(name, p))
		}
	}

	if faults := s.CommandFaults(); len(faults) > 0 {
		fmt.Fprintf(b, "\nFaults by its own commands\n  --nemesis %s\n", strings.Join(faults, ","))
	}
	if len(s.Prepare) > 0 {
		b.WriteString("\nWith --attach, run this once beforehand\n")
	}

	for _, command := range s.Prepare {
		fmt.Fprintf(b, "  %s\n", strings.ReplaceAll(command, "\n", "\n  "))
	}
	fmt.Fprintf(b, "\nRuns in %s\n  %s\n", strings.Join(supportedClusters(s), ", "), s.TestCommand(name, ""))
}

// describeTimes writes the time limits that a store sets for its default settings.
func describeTimes(b *strings.Builder, s target.Store) {
	if s.TimeLimits == nil {
		return
	}

	own, ownErr := s.TimeLimits(thirdparty.DefaultSettings(s.Settings))
	attached, attachedErr := s.TimeLimits(thirdparty.DefaultSettings(s.Attached().Settings))
	if ownErr != nil || attachedErr != nil { // a run reports the error
		return
	}

	if own.Notice+attached.Notice > 0 {
		fmt.Fprintf(b, "\nTime to detect a failure (notice)\n  %v, and %v with --attach\n", own.Notice, attached.Notice)
	}
	if own.Settle > 0 {
		fmt.Fprintf(b, "\nTime to converge (settle)\n  %v\n", own.Settle)
	}
}

// describeModels writes the consistency models that runs expect with other settings.
func describeModels(b *strings.Builder, s target.Store) {
	if s.Claims == nil {
		return
	}
	for _, o := range s.Settings {
		for _, value := range o.Values {
			settings := thirdparty.DefaultSettings(s.Settings)
			settings[o.Name] = value
			c, err := s.Claims(settings)
			if err == nil && c.Model != "" && c.Model != s.Model {
				fmt.Fprintf(b, "  with --set %s=%s %s\n", o.Name, secret.RedactSetting(o.Name, value),
					describeModel(c.Model))
			}
		}
	}
}

// describeStoreModel explains the consistency model that runs expect of a store by default.
func describeStoreModel(s target.Store) string {
	switch {
	case s.Model != "":
		return describeModel(s.Model)
	case s.Name == harness.ReferenceStoreName && s.Protocol == nil:
		return "depends on the workload, see docs/store/GUARANTEES.md"
	}
	return fmt.Sprintf("the file has no \"promises\": %s if the client has contexts, else %s",
		harness.SiblingsKept, harness.EventuallyOne)
}

// describeModel explains a consistency model.
func describeModel(p harness.ConsistencyModel) string {
	for _, c := range harness.Claims() {
		if c.Promise == p {
			return string(c.Promise) + ": " + c.Doc
		}
	}
	return string(p)
}

// formatSettingValues formats a setting's --set flag with its allowed values.
func formatSettingValues(s thirdparty.Setting) string {
	return "--set " + s.Name + "=" + strings.Join(secret.RedactValues(s.Name, s.Values), "|")
}

// supportedClusters lists where a store can run.
func supportedClusters(s target.Store) (all []string) {
	if s.Pods != nil {
		all = append(all, story.Count(s.Nodes, "new container", "new containers"))
	}
	if s.Name == harness.ReferenceStoreName {
		all = append(all, "simulation")
	}
	return append(all, "existing containers (--attach)")
}
