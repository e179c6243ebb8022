package main

import (
	"context"
	"encoding/json"
	"io"
	"path/filepath"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/launch"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/replay"
	"cartwheel/internal/secret"
)

// writeIssue writes a bug report about the invalid run in a folder, as Markdown. program is the
// name and version of the caller. It executes nothing, and reports the findings that were stored.
func writeIssue(w io.Writer, dir, program string) error {
	res, err := runner.Stored(dir)
	if err != nil {
		return err
	}
	if res.Verdict != harness.Invalid {
		return engine.Invalidf("the run is %s, so it has no violation to report", res.Verdict)
	}
	h, _, err := batch.ReadFile(context.Background(), filepath.Join(dir, "history.jsonl"))
	if err != nil {
		return engine.Invalidf("%w", err)
	}
	defer h.Close()

	p := res.Plan
	secrets := launch.StoredSecrets(p)
	issue := report.Issue{
		Result: res, History: h.Excerpt(res.Findings...), Program: program, Mask: secrets.Mask,
	}
	for name, value := range p.Terms.Settings {
		p.Terms.Settings[name] = secret.RedactSetting(name, value)
	}
	t, err := engine.LoadTest(dir)
	switch {
	case p.Repeat == "":
	case err != nil: // a run of an earlier release, or one that was shrunk in simulation
		issue.Command = secret.RedactScript(p.Repeat)
		issue.RequiredFiles = []string{"the folders and files that the command names"}
	default:
		// The seed alone does not reproduce the faults of a run that was shrunk or used a schedule
		// file.
		if t.Schedule != "" || strings.HasSuffix(p.Suite, replay.ShrunkSuffix) {
			// Was decoded from JSON.
			faults, _ := json.Marshal(append([]harness.Fault{}, p.Schedule...))
			t.Schedule = "schedule.json"
			issue.Schedule = strings.ReplaceAll(string(faults), `},{"id"`, "},\n {\"id\"")
		}
		t.Dir = ""
		issue.Command = launch.Job{Test: t, Program: "cartwheel"}.CommandLine()
		issue.RequiredFiles = launch.CommandRequirements(t)
	}
	return issue.Write(w)
}
