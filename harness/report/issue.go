package report

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/verdict/evidence"
	"cartwheel/internal/plaintext"
)

// Limits that keep an issue short.
const (
	issueAnomalyKindsMax = 3  // kinds that are shown
	issueFaultsMax       = 40 // faults that are listed
)

// An Issue is a bug report for the maintainers of a store, about one invalid run.
type Issue struct {
	Result        harness.Result
	History       []harness.Op
	Command       string   // repeats the run; empty: there is none
	RequiredFiles []string // the user's files and programs in Command
	Schedule      string   // the contents of schedule.json, if Command reads it
	Program       string   // name and version of this program
	// Mask removes secrets from a text.
	Mask func(string) string
}

// Write writes the issue in GitHub Flavored Markdown.
func (i Issue) Write(w io.Writer) error {
	evidence.AddTables(i.Result, i.History) // earlier releases stored none

	var b strings.Builder
	first, more := headline(i.Result)
	fmt.Fprintf(&b, "# %s\n\n", i.escapeInline(withoutExample(first, i.Result.Findings)))
	i.writeSetup(&b)
	if len(more) > 0 {
		b.WriteString("\nThe run also reported:\n\n")
		i.writeCodeBlock(&b, "text", withoutExample(strings.Join(more, "\n"), i.Result.Findings))
	}

	shown := 0
	for _, f := range i.Result.Findings {
		for _, g := range groupAnomalies(f) {
			if f.Verdict == harness.Invalid && len(g.examples) > 0 && shown < issueAnomalyKindsMax {
				i.writeAnomaly(&b, g)
				shown++
			}
		}
	}

	i.writeFaults(&b)
	i.writeReproduction(&b)
	if _, err := io.WriteString(w, b.String()); err != nil {
		return fmt.Errorf("write issue: %w", err)
	}
	return nil
}

func (i Issue) writeSetup(b *strings.Builder) {
	p, s := i.Result.Plan, i.Result.Stats
	item := func(name, value string) { fmt.Fprintf(b, "- **%s:** %s\n", name, value) }
	item("Store", i.escapeInline(p.Target))
	item("Version", i.escapeInline(cmp.Or(p.Terms.Version, "not recorded, please add it")))
	var violated []string
	var besides string
	for _, f := range i.Result.Findings {
		switch {
		case f.Verdict != harness.Invalid:
		case f.Checker == crash.Name: // it is no part of a consistency model
			besides = label.CheckerClaim(f)
		case len(f.Properties) == 0:
			violated = append(violated, label.CheckerClaim(f))
		default:
			for _, name := range f.Properties {
				c := harness.ClaimResult{Name: name, Checker: f.Checker, Workload: f.Workload}
				violated = append(violated, label.ClaimName(c))
			}
		}
	}

	guarantee := strings.Join(slices.Compact(slices.Sorted(slices.Values(violated))), ", ")
	if says := p.Terms.Guarantee; says != "" && !strings.HasPrefix(says, guarantee) {
		guarantee += ", as part of " + says
	} else {
		guarantee = cmp.Or(says, guarantee)
	}
	if len(violated) == 0 && besides != "" {
		guarantee = besides
	} else if besides != "" {
		guarantee += "; " + besides
	}

	item("Claim violated", i.escapeInline(guarantee))
	var settings []string
	for _, name := range slices.Sorted(maps.Keys(p.Terms.Settings)) {
		settings = append(settings, name+"="+p.Terms.Settings[name])
	}
	if !p.ThirdParty() {
		settings = []string{storeOptions(p)}
	}

	item("Settings", i.escapeInline(cmp.Or(strings.Join(settings, ", "), "none given")))
	if p.Mutant != "" {
		item("Seeded bug", i.escapeInline(p.Mutant))
	}

	item("Cluster", i.escapeInline(FormatCount(len(p.Nodes), "node", "nodes")+" ("+describeBackend(p.Backend)+")"))
	item("Workload", fmt.Sprintf("%s, %s for %v: %d operations succeeded, %d failed, %d are "+
		"indeterminate", i.escapeInline(p.Workload), FormatCount(p.Concurrency, "client", "clients"), p.Time,
		s.OK, s.Fail, s.Info))
	item("Reported with", i.escapeInline(i.Program))
}

func (i Issue) writeAnomaly(b *strings.Builder, g anomalyGroup) {
	an := *g.examples[0]
	if an.Table != nil { // a secret must be masked before the table can cut it in two
		an.Table = new(*an.Table)
		an.Table.Rows = slices.Clone(an.Table.Rows)
		for n, r := range an.Table.Rows {
			an.Table.Rows[n].What, an.Table.Rows[n].Result = i.Mask(r.What), i.Mask(r.Result)
		}
	}

	fmt.Fprintf(b, "\n## %s\n\n", i.escapeInline(g.title()))
	i.writeCodeBlock(b, "text", strings.Join(evidence.Explain(an), "\n"))
	if an.Table != nil {
		b.WriteString("\nTimes count from the start of the load. A request that failed had no effect, and one " +
			"that is indeterminate may have had one.\n")
	}
}

func (i Issue) writeFaults(b *strings.Builder) {
	b.WriteString("\n## Faults\n\n")
	var lines []string
	for _, f := range i.Result.Faults {
		e, note := f.Evidence, ""
		if !e.IsVerified() {
			note = " (not verified)"
		}
		lines = append(lines, plaintext.Line(fmt.Sprintf("%s  %.3f to %.3f s  %s%s",
			f.Fault.ID, e.Injected.Seconds(), e.Healed.Seconds(), i.Mask(DescribeFault(f.Fault)), note)))
	}

	if len(lines) == 0 {
		b.WriteString("None were injected.\n")
		return
	}
	if more := len(lines) - issueFaultsMax; more > 0 {
		lines = append(lines[:issueFaultsMax], fmt.Sprintf("and %d more", more))
	}
	i.writeCodeBlock(b, "text", strings.Join(lines, "\n"))
}

func (i Issue) writeReproduction(b *strings.Builder) {
	b.WriteString("\n## To reproduce\n\n")
	if i.Command == "" {
		fmt.Fprintf(b, "The run was started by a Go program, with the seed %d.\n", i.Result.Plan.Seed)
		return
	}

	i.writeCodeBlock(b, "sh", i.Command)
	if !harness.Simulated(i.Result.Plan.Backend) {
		b.WriteString("\nThis repeats the operations and the faults, but not their timing. " +
			"Add `--count 10` to see how often it fails.\n")
	}

	for n, need := range i.RequiredFiles {
		if n == 0 {
			b.WriteString("\nIt needs these, which are not part of this report:\n\n")
		}
		fmt.Fprintf(b, "- %s\n", i.escapeInline(need))
	}

	if i.Schedule != "" {
		b.WriteString("\n<details><summary>schedule.json</summary>\n\n")
		i.writeCodeBlock(b, "json", i.Schedule)
		b.WriteString("\n</details>\n")
	}
}

// plainProse matches text in which GitHub finds no markup, mention, reference, emoji or link.
var plainProse = regexp.MustCompile(`^[\pL\pN](?:[\pL\pN ,()%=+'-]|: |\.[ \pN])*\.?$`)

// escapeInline returns a text for the rest of a line: as it is if it is prose, and otherwise as
// code.
func (i Issue) escapeInline(s string) string {
	s = plaintext.Line(i.Mask(s))
	if s == "" || plainProse.MatchString(s) && !strings.Contains(s, "www.") {
		return s
	}
	fence := fenceFor(s, "`")
	if fence == "`" {
		return fence + s + fence
	}
	return fence + " " + s + " " + fence
}

func (i Issue) writeCodeBlock(b *strings.Builder, language, text string) {
	text = plaintext.EscapeMultiline(strings.TrimRight(i.Mask(text), "\n"))
	fmt.Fprintf(b, "%s%s\n%s\n%[1]s\n", fenceFor(text, "```"), language, text)
}

// fenceFor returns a run of backticks that does not occur in the text.
func fenceFor(text, fence string) string {
	for strings.Contains(text, fence) {
		fence += "`"
	}
	return fence
}
