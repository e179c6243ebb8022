package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"

	"cartwheel/harness"
	"cartwheel/harness/report"
	"cartwheel/harness/search/hunt/page"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/internal/interrupt"
	"cartwheel/internal/output"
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

// check refuses files that the results would replace or damage. A summary is only appended, so it
// may go to any Markdown file, and to the one that GitHub provides, which has no extension.
func (p *ciOutput) check(inputs []string, githubSummary string) error {
	for _, input := range inputs {
		for _, name := range []string{p.junit, p.summary} {
			if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() && output.IsSameFile(name, input) {
				return output.Refuse(name, "is an input")
			}
		}
	}

	err := report.JUnitKind.CheckNamed(p.junit)
	if file, _ := filepath.EvalSymlinks(p.summary); filepath.Ext(file) == ".md" || p.summary == githubSummary {
		return err
	}
	return errors.Join(err, report.SummaryKind.CheckNamed(p.summary))
}

// refuseSharedOutputFile refuses two flags that name one new file. An existing file is of only one
// kind, so one of the flags refuses it by its content.
func refuseSharedOutputFile(flags *pflag.FlagSet) error {
	flagOf := map[string]string{}
	for _, name := range []string{"junit", "summary", "state"} {
		path, _ := flags.GetString(name) // the command may lack the flag
		if _, err := os.Stat(path); path == "" || err == nil {
			continue
		}

		absolute, err := filepath.Abs(path)
		if err != nil {
			return err
		}
		if other, isTaken := flagOf[absolute]; isTaken {
			return output.Refuse(path, "is named by both --"+other+" and --"+name)
		}
		flagOf[absolute] = name
	}
	return nil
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
	return errors.Join(writeFileIfNamed(a.ci.junit, report.JUnitKind.WriteNamed, page.WriteJUnit, *r),
		writeFileIfNamed(a.ci.summary, output.Append, page.WriteMarkdown, *r))
}

// writeCIFiles writes the CI files, unless there was no run.
func (a *app) writeCIFiles() error {
	if len(a.ci.results) == 0 {
		return nil
	}
	return errors.Join(writeFileIfNamed(a.ci.junit, report.JUnitKind.WriteNamed, report.WriteJUnit, a.ci.results),
		writeFileIfNamed(a.ci.summary, output.Append, report.WriteMarkdownSummary, a.ci.results))
}

// writeFileIfNamed formats a value and saves the text in the named file. It does nothing if name is
// empty.
func writeFileIfNamed[T any](
	name string, save func(string, []byte) error, format func(io.Writer, T) error, value T,
) error {
	if name == "" {
		return nil
	}

	var text bytes.Buffer
	err := format(&text, value)
	if err == nil {
		err = save(name, text.Bytes())
	}
	if err != nil {
		return fmt.Errorf("results for CI: %w", err)
	}
	return nil
}
