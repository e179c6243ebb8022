package page

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/report"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/plaintext"
)

// Limits that keep the text of a hunt short. The page has everything.
const (
	failureLinesMax = 6 // for the failures other than the first
	remarkLinesMax  = 4
	acceptLinesMax  = 10 // for the entries that accept the new failures
	relatedNamesMax = 4
)

// Text is the long form of [Screen]. For real nodes it has the order of the page,
// but only the first failure in detail. It repeats the verdict at the end, where a terminal leaves the
// reader.
func Text(r result.Result) string {
	p := huntPage{r}
	verdict := p.Label() + ": " + p.Headline() + "\n"
	next, logged := story.With("next: ", p.Next()), report.LoggedEventsText(r.Tally.Logged)
	if r.Plan.Target == "" {
		text := p.unnamedFailuresText() + verdict + plaintext.PrefixLines("  ",
			slices.Concat(p.Warnings(), p.Remarks(), []string{next})...)
		return strings.TrimSuffix(text+plaintext.PrefixLines("", logged, p.Confidence()), "\n")
	}

	blocks := []string{verdict + plaintext.PrefixLines("  ", append(p.Scope(), p.Warnings()...)...)}
	if urgent := p.UrgentFailures(); len(urgent) > 0 {
		blocks = append(blocks, urgent[0].Title()+"\n"+p.briefFailureText(urgent[0]))
	}
	blocks = append(blocks, plaintext.PrefixLines("", p.otherFailureLines()...))

	if entries := p.AcceptAllEntries(); strings.Count(entries, "\n") <= acceptLinesMax {
		blocks = append(blocks, entries)
	} else {
		blocks = append(blocks, "The page has the lines that accept these failures until they are fixed.\n")
	}

	blocks = append(blocks, p.unnamedFailuresText())
	if grid := p.Grid(); grid != nil {
		blocks = append(blocks, grid.text())
	}

	blocks = append(blocks,
		p.effortSummary()+"\n"+plaintext.PrefixLines("  ", p.briefRemarks()...)+plaintext.PrefixLines("", logged),
		verdict+plaintext.PrefixLines("", next))
	return strings.TrimRight(plaintext.PrefixLines("", blocks...), "\n")
}

// otherFailureLines returns a line for each failure except the first urgent one.
func (p huntPage) otherFailureLines() (lines []string) {
	for i, f := range p.Failures() {
		if i > 0 || !f.needsAction() {
			lines = append(lines, f.summaryLine())
		}
	}

	for _, f := range p.UnseenFailures() {
		lines = append(lines, f.Message())
	}
	return firstLines(lines, failureLinesMax, "further failures")
}

// briefRemarks returns the first of the hunt's remarks.
func (p huntPage) briefRemarks() []string {
	return firstLines(p.Remarks(), remarkLinesMax, "further remarks")
}

// firstLines returns at most so many lines. If some are left out, the last line counts them.
func firstLines(lines []string, most int, plural string) []string {
	if len(lines) <= most {
		return lines
	}
	return append(lines[:most-1:most-1], fmt.Sprintf("%d %s are on the page", len(lines)-most+1, plural))
}

// reportPath returns the path of a run's report, or "" if the run was not kept.
func (p huntPage) reportPath(run string) string {
	if run == "" {
		return ""
	}
	return filepath.Join(p.Folder, run, report.IndexFile)
}

// briefFailureText returns the example and the evidence of a failure, and the commands that lead to its
// cause.
func (p huntPage) briefFailureText(f namedFailure) string {
	lines := slices.Concat(f.Example, []string{cmp.Or(f.Evidence, f.Frequency)}, f.Notes, []string{
		story.With("also seen as: ", f.relatedNames()),
		story.With("report: ", p.reportPath(f.Run)), story.With("smallest run: ", p.reportPath(f.Shrunk)),
	})
	for _, c := range f.Commands {
		if !c.isDetail {
			lines = append(lines, c.Purpose+": "+c.Line)
		}
	}
	return plaintext.PrefixLines("  ", lines...)
}

// failureText returns all lines below the title of a failure.
func (p huntPage) failureText(f namedFailure) string {
	lines := slices.Concat(f.Example, []string{f.Evidence, f.Frequency}, f.Notes, []string{
		story.With("report: ", p.reportPath(f.Run)), story.With("smallest run: ", p.reportPath(f.Shrunk)),
	})
	for _, r := range f.Related {
		if r.group.Size > f.group.Size && !failure.IsDegradation(r.Name) {
			r.Relation += ", with up to " + report.GroupDigits(r.group.Size) + " violations"
		}
		lines = append(lines,
			fmt.Sprintf("also %s: %s (%s)%s", r.Status, r.Name, r.Relation, story.With(": ", p.reportPath(r.Run))))
	}

	if f.needsAction() || f.FirstTime {
		for _, c := range f.Commands {
			lines = append(lines, c.Purpose+": "+c.Line)
		}
	}
	return plaintext.PrefixLines("  ", lines...) + f.Accept // not indented, so that it can be pasted
}

func (p huntPage) unnamedFailuresText() string {
	var b strings.Builder
	for _, g := range p.UnnamedGroups() {
		fmt.Fprintf(&b, "%s\n  %s\n", g.Kind, p.DescribeFirstSeed(g))
		if g.End == string(harness.Unknown) && g.First.Run != "" {
			fmt.Fprintf(&b, "  %s\n  report: %s\n", strings.TrimPrefix(g.Problem, "UNKNOWN: "),
				p.reportPath(g.First.Run))
		}
		for _, s := range g.Shapes() {
			if p.Plan.Target != "" {
				fmt.Fprintf(&b, "  seed %d: %s: %s%s\n", s.Seed, s.Shape, s.Size, story.With(", in ", s.Shrunk))
				continue
			}
			fmt.Fprintf(&b, "  %s: %d of %d shrunk, first seed %d\n", s.Shape, s.Count, s.Of, s.Seed)
		}
	}
	return b.String()
}
