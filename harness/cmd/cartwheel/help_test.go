package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// A command or flag that is in no group would be missing from the help.
func TestHelpShowsEveryCommandAndFlagOnce(t *testing.T) {
	_, overview, _ := cartwheel(nil, "--help")
	_, overview, _ = strings.Cut(overview, "Available Commands:")
	for _, c := range new(app).root().Commands() {
		if c.Hidden {
			continue
		}
		if n := strings.Count(overview, "\n  "+c.Name()+" "); n != 1 {
			t.Errorf("%s is listed %d times", c.Name(), n)
		}
		_, help, _ := cartwheel(nil, c.Name(), "--help")
		c.Flags().VisitAll(func(f *pflag.Flag) {
			line := regexp.MustCompile(`(?m)^(  -\w,|     ) --` + f.Name + ` `)
			if n := len(line.FindAllString(help, -1)); n != 1 && !f.Hidden {
				t.Errorf("%s --%s is listed %d times", c.Name(), f.Name, n)
			}
		})
	}
}

func TestHelpOfTestBeginsWithTheTarget(t *testing.T) {
	_, help, _ := cartwheel(nil, "test", "--help")
	if !strings.Contains(help, "Flags:\n\n Store under test\n      --target ") {
		t.Errorf("--target is not the first flag:\n%s", help)
	}
}

func TestErrorsBeginWithTheCause(t *testing.T) {
	for args, want := range map[string]string{
		"test --workload bank": `error: there is no workload "bank"`,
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
