package main

import (
	"github.com/spf13/pflag"

	"cartwheel/harness"
	"cartwheel/harness/report"
	"cartwheel/harness/search/hunt/page"
	"cartwheel/harness/search/hunt/result"
)

const verboseUsage = "print all checks, faults and measurements, and not only one screen"

// addVerboseFlag adds --verbose to a command that ends on a screen. more continues its usage.
func (a *app) addVerboseFlag(f *pflag.FlagSet, more string) {
	f.BoolVar(&a.verbose, "verbose", false, verboseUsage+more)
}

// printResult prints the result of a run, followed by the closing lines and the commands for the
// next steps. Only a run that has not passed needs the command that repeats it.
func (a *app) printResult(res harness.Result, closing []string, next ...report.Command) error {
	if a.verbose {
		err := report.WriteText(a.out, res)
		a.printClosing(closing, next)
		return err
	}

	s := report.NewScreen(res)
	if res.Verdict != harness.Valid && res.Plan.Repeat != "" {
		s.Commands = []report.Command{{Purpose: "repeat", Line: res.Plan.Repeat}}
	}
	s.Closing, s.Commands = append(s.Closing, closing...), append(s.Commands, next...)
	return s.Write(a.out)
}

// printHuntResult prints the result of a hunt whose page has been written.
func (a *app) printHuntResult(r result.Result) error {
	s, next := page.Screen(r), a.nextStepAfterHunt(r)
	if a.verbose {
		a.print("%s\nreport: %s", page.Text(r), s.Report)
		a.printClosing(next, nil)
		return nil
	}

	s.Closing = append(s.Closing, next...)
	return s.Write(a.out)
}

func (a *app) printClosing(lines []string, commands []report.Command) {
	for _, line := range lines {
		a.print("%s", line)
	}
	for _, c := range commands {
		a.print("%s: %s", c.Purpose, c.Line)
	}
}
