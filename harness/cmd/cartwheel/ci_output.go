package main

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/pflag"

	"cartwheel/harness"
	"cartwheel/harness/report"
	"cartwheel/harness/search/hunt/page"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/internal/interrupt"
)

// ciOutput names the files that receive results for a CI system, and collects those results.
type ciOutput struct {
	junit, summary string
	results        []harness.Result
}

func (p *ciOutput) addFlags(f *pflag.FlagSet) {
	f.StringVar(&p.junit, "junit", "", "also write the results to this file, as JUnit's XML")
	f.StringVar(&p.summary, "summary", "",
		"also append the results to this file, as Markdown, such as \"$GITHUB_STEP_SUMMARY\"")
}

// arguments returns the same flags as arguments for a child process.
func (p *ciOutput) arguments() (args []string) {
	if p.junit != "" {
		args = append(args, "--junit", p.junit)
	}
	if p.summary != "" {
		args = append(args, "--summary", p.summary)
	}
	return args
}

// printAndRecordResult prints a result, and keeps it for writeCIFiles.
func (a *app) printAndRecordResult(res harness.Result, next ...report.Command) error {
	a.ci.results = append(a.ci.results, res)
	return interrupt.IgnoreClosedOutput(a.printResult(res, nil, next...))
}

// setVerdictAndWriteCIFiles sets the verdict of a search and writes the CI files. r is nil if the
// search did not start.
func (a *app) setVerdictAndWriteCIFiles(r *result.Result) error {
	if r == nil {
		return nil
	}
	a.verdict = r.Verdict
	return errors.Join(writeFileIfNamed(a.ci.junit, os.O_TRUNC, page.WriteJUnit, *r),
		writeFileIfNamed(a.ci.summary, os.O_APPEND, page.WriteMarkdown, *r))
}

// writeCIFiles writes the CI files, unless there was no run.
func (a *app) writeCIFiles() error {
	if len(a.ci.results) == 0 {
		return nil
	}
	return errors.Join(writeFileIfNamed(a.ci.junit, os.O_TRUNC, report.WriteJUnit, a.ci.results),
		writeFileIfNamed(a.ci.summary, os.O_APPEND, report.WriteMarkdownSummary, a.ci.results))
}

// writeFileIfNamed opens the named file with openFlag and writes to it. It does nothing if name is
// empty.
func writeFileIfNamed[T any](name string, openFlag int, write func(io.Writer, T) error, value T) (err error) {
	if name == "" {
		return nil
	}
	f, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY|openFlag, 0o644)
	if err != nil {
		return fmt.Errorf("results for CI: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	return write(f, value)
}
