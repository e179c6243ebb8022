package suite

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/internal/checker/batch"
	"cartwheel/internal/engine"
	"cartwheel/internal/report"
	"cartwheel/internal/text/secret"
	"cartwheel/nemesis"
)

// WriteIssue writes a bug report about the invalid run in a folder, as Markdown. program is the
// name and version of the caller. It executes nothing, and reports the findings that were stored.
func WriteIssue(w io.Writer, dir, program string) error {
	res, err := runner.Stored(dir)
	if err != nil {
		return err
	}
	if res.Verdict != harness.Invalid {
		return engine.Invalidf("the run is %s, so it has no violation to report", res.Verdict)
	}
	h, _, err := batch.ReadFile(context.Background(), filepath.Join(dir, historyFileName))
	if err != nil {
		return engine.Invalidf("%w", err)
	}
	defer h.Close()

	p := res.Plan
	secrets := storedSecrets(p)
	issue := report.Issue{
		Result: res, History: h.Excerpt(res.Findings...), Program: program, Mask: secrets.Mask,
		MaskError: func(text string) string { return secret.RedactSetting("", text) },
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
		if t.Schedule != "" || strings.HasSuffix(p.Suite, shrunkSuffix) {
			// Was decoded from JSON.
			faults, _ := json.Marshal(append([]harness.Fault{}, p.Schedule...))
			t.Schedule = "schedule.json"
			issue.Schedule = strings.ReplaceAll(string(faults), `},{"id"`, "},\n {\"id\"")
		}
		t.Dir = ""
		j := job{Test: t, program: "cartwheel"}
		issue.Command, issue.RequiredFiles = j.commandLine(), j.reproductionRequirements()
	}
	return issue.Write(w)
}

// storedSecrets returns the secrets that a stored run may contain. Earlier releases stored them in
// plain text. Referenced secrets are known only if their variables are set.
func storedSecrets(p harness.Plan) secret.Set {
	set, w := secret.Set{}, p.Terms.Where
	_ = set.Load(os.LookupEnv, p.Repeat) // unset variables leave nothing to mask
	for name, value := range p.Terms.Settings {
		if !strings.Contains(value, "***") { // it is not masked already
			set.ExtractFromSetting(name, value)
		}
	}
	for _, line := range []string{w.Client, w.Ready, w.Quiescent, p.Workload} {
		rewriteCommandLine(line, func(words []string) []string { return set.Command("command", words) })
	}
	return set
}

// reproductionRequirements lists what somebody else would need to run the job's command: local
// files, programs, nodes and secrets.
func (j job) reproductionRequirements() (all []string) {
	if j.isFileTarget() {
		all = append(all, j.Target)
	}
	if j.hasWorkloadProgram() {
		all = append(all, j.Workload)
	}

	for name := range engine.ParseNemesisList(j.Nemesis) {
		if nemesis.IsScript(name) {
			all = append(all, name)
		}
	}

	if j.hasExternalNodes() {
		all = append(all, "running nodes: "+cmp.Or(j.NodesAt, j.SSH, strings.Join(j.Attach, ", ")))
	}
	if strings.Contains(j.commandLine(), secret.EnvPrefix) {
		all = append(all, "values for the variables in the command")
	}
	return slices.DeleteFunc(append(all, j.Client), func(s string) bool { return s == "" })
}
