package report

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/hunt"
)

// HuntText returns the result of a hunt as plain text. For real nodes it has the order of the page,
// and repeats the verdict at the end, where a terminal leaves the reader.
func HuntText(r hunt.Result) string {
	p := huntPage{r}
	verdict := p.Label() + ": " + p.Headline() + "\n"
	next, logged := story.With("next: ", p.Next()), loggedEventsText(r.Tally.Logged)
	if r.Plan.Target == "" {
		text := p.unnamedFailuresText() + verdict + prefixLines("  ",
			slices.Concat(p.Warnings(), p.Remarks(), []string{next})...)
		return strings.TrimSuffix(text+prefixLines("", logged, p.Confidence()), "\n")
	}

	blocks := []string{verdict + prefixLines("  ", append(p.Scope(), p.Warnings()...)...)}
	if grid := p.Grid(); grid != nil {
		blocks = append(blocks, grid.text())
	}

	old, unseen := "", ""
	for _, f := range p.Failures() {
		if p.needsOneLine(f) {
			old += f.summaryLine() + "\n"
		} else {
			blocks = append(blocks, f.Title()+"\n"+p.failureText(f))
		}
	}

	for _, f := range p.UnseenFailures() {
		unseen += f.Message() + "\n"
	}

	blocks = append(blocks, old, p.AcceptAllEntries(), p.unnamedFailuresText(), unseen,
		prefixLines("", p.CoverageSummary())+prefixLines("  ", p.Remarks()...)+prefixLines("", logged),
		verdict+prefixLines("", next))
	return strings.TrimRight(prefixLines("", blocks...), "\n")
}

// prefixLines returns each text that is not empty, between a prefix and a line break.
func prefixLines(prefix string, texts ...string) string {
	var b strings.Builder
	for _, text := range texts {
		if text != "" {
			b.WriteString(prefix + text + "\n")
		}
	}
	return b.String()
}

// reportPath returns the path of a run's report, or "" if the run was not kept.
func (p huntPage) reportPath(run string) string {
	if run == "" {
		return ""
	}
	return filepath.Join(p.Folder, run, IndexFile)
}

// failureText returns the lines below the title of a failure.
func (p huntPage) failureText(f namedFailure) string {
	lines := slices.Concat(f.Example, []string{f.Evidence, f.Frequency}, f.Notes, []string{
		story.With("report: ", p.reportPath(f.Run)), story.With("smallest run: ", p.reportPath(f.Shrunk)),
	})
	for _, r := range f.Related {
		if r.group.Size > f.group.Size && !failure.IsDegradation(r.Name) {
			r.Relation += ", with up to " + groupDigits(r.group.Size) + " violations"
		}
		lines = append(lines,
			fmt.Sprintf("also %s: %s (%s)%s", r.Status, r.Name, r.Relation, story.With(": ", p.reportPath(r.Run))))
	}

	if f.needsAction() || f.FirstTime {
		for _, c := range f.Commands {
			lines = append(lines, c.Purpose+": "+c.Line)
		}
	}
	return prefixLines("  ", lines...) + f.Accept // not indented, so that it can be pasted
}

func (p huntPage) unnamedFailuresText() string {
	var b strings.Builder
	for _, g := range p.UnnamedGroups() {
		fmt.Fprintf(&b, "%s\n  %s\n", g.Kind, p.DescribeFirstSeed(g))
		if g.End == string(harness.Unknown) && g.First.Run != "" {
			fmt.Fprintf(&b, "  %s\n  report: %s\n", strings.TrimPrefix(g.Says, "UNKNOWN: "), p.reportPath(g.First.Run))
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
