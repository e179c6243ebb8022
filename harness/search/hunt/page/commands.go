package page

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"cartwheel/harness/checker/redundancy"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/plaintext"
)

// A huntCommand is a shell command that a report offers for a failure.
type huntCommand struct {
	Purpose, Line string
	isDetail      bool // the terminal leaves it to the page
}

// Command returns a command for a path in the hunt's folder, as typed where the hunt was started.
func (p huntPage) Command(words, path string) string {
	return fmt.Sprintf("%s %s %s",
		plaintext.ShellWord(cmp.Or(p.Program, "cartwheel")), words, plaintext.ShellWord(filepath.Join(p.Folder, path)))
}

func (p huntPage) commands(f namedFailure) []huntCommand {
	run := cmp.Or(f.Shrunk, f.Run)
	if f.Status == statusRegression { // no smaller run has been compared with the baseline
		run = f.Run
	}
	if run == "" {
		return nil
	}
	commands := []huntCommand{{Purpose: "repeat", Line: p.Command("replay", run)}}
	if f.group.Checker == "" && !failure.IsDegradation(f.Name) { // only a control run has shown the failure
		return commands
	}
	anomaly := f.Name // the same symptom in another workload may be another bug
	if s := failure.Parse(f.Name); s.Workload == "" && !failure.IsDegradation(f.Name) {
		anomaly = s.Symptom
	}
	regress := "regress --anomaly " + plaintext.ShellWord(anomaly)
	if least := f.group.Comparison.AtLeast; least > 1 {
		regress += fmt.Sprint(" --at-least ", least)
	}

	save := p.Command(regress+" --save", run)
	commands = append(commands, huntCommand{Purpose: "keep as a test", Line: save})
	if !failure.IsDegradation(f.Name) && p.Plan.Target != "" && f.group.Checker != redundancy.Name {
		export := p.Command("export --anomaly "+plaintext.ShellWord(anomaly)+" --scenario", run)
		commands = append(commands, huntCommand{Purpose: "write a Go test", Line: export})
	}
	if !failure.IsDegradation(f.Name) {
		commands = append(commands, huntCommand{"bug report", p.Command("export --issue", run), true})
	}
	if f.Status != statusRegression || p.Plan.Baseline.Commit == "" {
		return commands
	}
	// The test gets a folder of its own, which stays in place while Git checks out other commits.
	test := filepath.Join("bisect", failure.FileName(f.Name))
	step, reset := p.Command("regress --bisect", test), "git bisect reset"
	if rebuild := p.Plan.Baseline.Rebuild; rebuild != "" { // 125 skips a commit that does not build
		step = "sh -c " + plaintext.ShellWord(rebuild+" || exit 125; "+step)
		reset += " && " + rebuild // or later runs would test the program of an old commit
	}
	for i, line := range []string{
		save + " " + plaintext.ShellWord(filepath.Join(p.Folder, test)),
		"git bisect start HEAD " + plaintext.ShellWord(p.Plan.Baseline.Commit),
		"git bisect run " + step,
		reset,
	} {
		commands = append(commands, huntCommand{Purpose: fmt.Sprint("bisect, step ", i+1), Line: line})
	}
	return commands
}

// AcceptAllEntries returns the lines that accept all new failures of a hunt without a baseline.
func (p huntPage) AcceptAllEntries() string {
	return p.knownFailureEntries(slices.DeleteFunc(p.Failures(), func(f namedFailure) bool {
		return f.Status != statusNew
	})...)
}

// knownFailureEntries returns an entry of the list of known failures for each failure.
func (p huntPage) knownFailureEntries(failures ...namedFailure) string {
	if len(failures) == 0 {
		return ""
	}

	var lines strings.Builder
	lines.WriteString("# To accept a failure until it is fixed, add its lines to " +
		cmp.Or(p.Plan.KnownFile, failure.KnownFile) + ":\n")
	example := ""
	for _, f := range failures {
		names := knownFailureNamesFor(f.group)
		for _, related := range f.Related {
			names = append(names, knownFailureNamesFor(related.group)...)
		}
		lines.WriteString(failure.FormatKnownEntry(names[0], names[1:]...))
		if s := failure.Parse(names[0]); example == "" && s.Workload != "" && len(s.Kinds) > 0 {
			s.Kinds, s.AnyFault = nil, true
			example = s.String()
		}
	}

	if example != "" {
		fmt.Fprintf(&lines, "# To accept other faults too, write a name such as %q.\n", example)
	}
	return lines.String()
}

// knownFailureNamesFor returns the narrowest names that accept a group: one for each of its
// workloads.
func knownFailureNamesFor(g result.Group) (names []string) {
	if len(g.Workloads) == 0 { // earlier releases did not record them
		return []string{g.Name}
	}
	for _, workload := range g.Workloads {
		names = append(names, failure.NameWithWorkload(g.Name, workload))
	}
	return names
}
