package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/report"
	"cartwheel/harness/verdict/imported"
	"cartwheel/internal/plaintext"
)

// modelCheckFlags holds the flags of "check --model", and --report.
type modelCheckFlags struct {
	imported.Options
	json   bool
	report report.Folder // without a Dir, no report is written
}

// modelHelp lists the models for the help text.
func modelHelp() string {
	var b strings.Builder
	for _, m := range imported.Models() {
		fmt.Fprintf(&b, "  %-17s %s\n", m.Name, m.Doc)
	}
	return b.String()
}

// checkFilesAgainstModel checks each file, and keeps the worst verdict. A file that cannot be read
// is reported, and the others are still checked.
func (a *app) checkFilesAgainstModel(ctx context.Context, o modelCheckFlags, files []string) error {
	o.KeepHistory = o.report.Dir != ""
	c, err := imported.New(o.Options)
	if err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	if o.report.Dir != "" && len(files) > 1 {
		return fmt.Errorf("%w: --report takes one history, got %d", errUsage, len(files))
	}

	var verdicts []harness.Verdict
	var unreadable []error
	for _, name := range files {
		res, h, err := c.Check(ctx, name)
		if err != nil {
			unreadable = append(unreadable, fmt.Errorf("%w: %s: %w", errUsage, name, err))
			continue
		}
		if res.Dir = o.report.Dir; o.report.Dir != "" {
			if err := o.report.Write(res, batch.Of(h)); err != nil {
				return err
			}
		}
		verdicts = append(verdicts, res.Verdict)
		if err := a.printModelResult(o, name, len(files) > 1, res); err != nil {
			return err
		}
	}

	a.verdict = harness.Worst(verdicts...)
	return errors.Join(unreadable...)
}

func (a *app) printModelResult(o modelCheckFlags, name string, many bool, res harness.Result) error {
	named := res
	named.Plan.Suite = o.Model + " of " + name
	a.ci.results = append(a.ci.results, named)
	if o.json {
		e := json.NewEncoder(plaintext.NewEscapingWriter(a.out))
		e.SetEscapeHTML(false)
		err := e.Encode(struct {
			File     string            `json:"file"`
			Model    string            `json:"model"`
			Verdict  harness.Verdict   `json:"verdict"`
			Reasons  []string          `json:"reasons"`
			Findings []harness.Finding `json:"findings"`
			Stats    harness.Stats     `json:"stats"`
		}{name, o.Model, res.Verdict, res.Reasons, res.Findings, res.Stats})
		if err != nil {
			return fmt.Errorf("print findings: %w", err)
		}
		return nil
	}

	if many {
		a.print("== %s", plaintext.Line(name))
	}
	return a.printResult(res, nil)
}
