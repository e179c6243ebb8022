package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"cartwheel/workloads/kv"
)

// A command or flag that is in no group would be missing from the help.
func TestHelpShowsEveryCommandAndFlagOnce(t *testing.T) {
	for helpFlag, forUsers := range map[string]bool{"--help-all": true, "--help-dev": false} {
		root := new(app).rootCommand()
		setDeveloperHelpHidden(root, forUsers)
		_, overview, _ := cartwheel(nil, helpFlag)
		_, overview, _ = strings.Cut(overview, "Available Commands:")

		for _, c := range root.Commands() {
			if c.Hidden {
				continue
			}
			if n := strings.Count(overview, "\n  "+c.Name()+" "); n != 1 {
				t.Errorf("%s lists %s %d times, want once", helpFlag, c.Name(), n)
			}
			_, help, _ := cartwheel(nil, c.Name(), helpFlag)
			if strings.Contains(help, "(default 0s)") {
				t.Errorf("%s shows a default that means none:\n%s", c.Name(), help)
			}
			c.Flags().VisitAll(func(f *pflag.Flag) {
				line := regexp.MustCompile(`(?m)^(  -\w,|     ) --` + f.Name + `[ \[]`)
				if n := len(line.FindAllString(help, -1)); n != 1 && !f.Hidden {
					t.Errorf("%s %s lists --%s %d times, want once", c.Name(), helpFlag, f.Name, n)
				}
			})
		}
	}
}

func TestHelpCompletionAndManPagesHideWhatOnlyDevelopersNeed(t *testing.T) {
	manDir := t.TempDir()
	expectOutput(t, []string{"man", manDir}, exitValid)
	pages, _ := filepath.Glob(filepath.Join(manDir, "*"))
	texts := map[string]string{}
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		texts[page] = string(text)
	}

	for _, c := range withSubcommands(new(app).rootCommand()) {
		if c.Hidden {
			continue
		}
		path := strings.Fields(c.CommandPath())[1:]
		for _, args := range [][]string{
			slices.Concat(path, []string{"--help"}),
			slices.Concat(path, []string{"--help-all"}),
			slices.Concat([]string{"__complete"}, path, []string{""}),
			slices.Concat([]string{"__complete"}, path, []string{"--"}),
		} {
			texts[strings.Join(args, " ")] = expectOutput(t, args, exitValid)
		}
	}

	commands := "(" + strings.Join(developerCommands, "|") + ")"
	flags := "(" + strings.Join(developerFlags, "|") + "|overlay|quorum|read-quorum|vary)"
	hidden := regexp.MustCompile(`(?m)cartwheel[ -]` + commands + `\b|^` + commands + `\t|--` + flags + `[^a-z-]`)
	for source, text := range texts {
		if found := hidden.FindString(text); found != "" {
			t.Errorf("%s shows %q", source, found)
		}
	}
}

func TestHelpOfAHiddenCommandHasAllItsFlags(t *testing.T) {
	expectOutput(t, []string{"sim", "--help"}, exitValid, "--mutant string", "--quorum string")
}

func TestHuntHelpListsTheWorkloadsOfThirdPartyStores(t *testing.T) {
	expectOutput(t, []string{"hunt", "--help-all"}, exitValid, kv.Names()...)
}

func TestSubcommandsHaveHelpAll(t *testing.T) {
	for _, args := range []string{"client check --help-all", "hunt merge --help-all"} {
		if code, help, _ := cartwheel(nil, strings.Fields(args)...); code != 0 || !strings.Contains(help, "Flags:") {
			t.Errorf("%s: got exit code %d and %q, want 0 and the flags", args, code, help)
		}
	}
}

func TestShortHelpHasFewFlagsAndTheirDefaults(t *testing.T) {
	for name := range shortHelps {
		code, help, _ := cartwheel(nil, name, "--help")
		_, flags, _ := strings.Cut(help, "Common flags:\n      --")
		if code != 0 || !strings.Contains(flags, "--help-all") || strings.Contains(flags, "simul") {
			t.Errorf("%s: exit code %d; want 0, --help-all and no flag of the simulation:\n%s", name, code, help)
		}
		if strings.Contains(flags, "[=") {
			t.Errorf("%s: got a switch with values, want only its name:\n%s", name, flags)
		}
		for i, usage := range strings.Split(flags, "\n      --") {
			if i >= 16 || strings.Count(usage, "(default") > 1 {
				t.Errorf("%s: flag %d is %s; want at most 16 flags with one default each", name, i, usage)
			}
		}
	}

	budget := new(app).huntCommand().Flags().Lookup("budget").DefValue
	if !strings.Contains(shortHelps["hunt"].flagUsageOverrides["budget"], strings.TrimSuffix(budget, "0s")) {
		t.Errorf("the default of --budget is %s", budget)
	}
}

func TestErrorsBeginWithTheCause(t *testing.T) {
	for args, want := range map[string]string{
		"test --workload bank": `error: there is no workload "bank"`,
		"tset":                 `error: there is no command "tset"; try test`,
		"test --tmie 1s":       "error: unknown flag: --tmie\nsee: cartwheel test --help\n",
	} {
		if _, _, got := cartwheel(nil, strings.Fields(args)...); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", args, got, want)
		}
	}
}

func TestCommandLinesNameTheProgramAsItWasCalled(t *testing.T) {
	for called, want := range map[string]string{
		"cartwheel":                            "cartwheel",
		"/tmp/tools/cartwheel":                 "/tmp/tools/cartwheel",
		"/tmp/go-build123/b001/exe/cartwheel":  "",
		"/tmp/go-build123/b001/cartwheel.test": "",
	} {
		if got := programName(called); got != want {
			t.Errorf("%s: got %q, want %q", called, got, want)
		}
	}
}

func TestTargetsNamesTheDefaultModel(t *testing.T) {
	file := filepath.Join(t.TempDir(), "store.yaml")
	writeFile(t, file, "name: mine\nimage: mine\nprotocol: redis\nport: 6379\n")
	expectOutput(t, []string{"targets", file}, exitValid, "siblings if the client has contexts, else eventual")
	expectOutput(t, []string{"targets", "cartwheel"}, exitValid, "depends on the workload")
}

func TestTargetsPrintsTheTimesOfAStore(t *testing.T) {
	const want = "16s, and 25s with --attach\n\nTime to converge (settle)\n  2m0s"
	if _, got, _ := cartwheel(nil, "targets", "cassandra"); !strings.Contains(got, want) {
		t.Errorf("got %s, want %q", got, want)
	}
}
