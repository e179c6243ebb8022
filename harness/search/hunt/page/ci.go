package page

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/report"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/junit"
	"cartwheel/internal/plaintext"
)

// WriteJUnit is [report.WriteJUnit] for many seeds. Each group of failures is a test, and so are
// "all seeds".
func WriteJUnit(w io.Writer, r result.Result) error {
	p, s := huntPage{r}, junit.New(cmp.Or(r.Plan.Target, huntTitle), r.Took)
	for _, f := range append(p.Failures(), p.UnseenFailures()...) {
		outcome := f.Class()
		if f.Status == statusUndecided || f.Status == statusInBaseline {
			outcome = label.NotSatisfied // skipped, because nobody has accepted the failure
		}
		s.Add(f.Name, outcome, f.Message(), p.failureText(f))
	}

	for _, g := range p.UnnamedGroups() {
		class := p.ClassOf(g)
		if r.Verdict == harness.Valid { // unknown seeds were allowed
			class = string(harness.Valid)
		}
		ids := slices.DeleteFunc([]string{g.End, g.Checker, g.What, g.Site}, func(id string) bool {
			return id == ""
		})
		s.Add(strings.Join(ids, ": "), class, p.DescribeFirstSeed(g), g.Problem)
	}

	claims := p.Claims()
	for i := range claims { // a hunt that has passed must have no test with an error
		claims[i].Unexercised = claims[i].Unexercised || r.Verdict == harness.Valid
	}

	s.AddUncheckedClaims(claims)
	s.Add("all seeds", p.Class(), p.Label()+": "+p.Headline(), Text(r))
	if out := s.Testcases[len(s.Testcases)-1].SystemOut; out != nil { // a pass can have warnings
		out.Data = plaintext.EscapeMultiline(Text(r))
	}
	return junit.WriteAll(w, s)
}

const huntTitle = "simulated seeds"

// WriteMarkdown is [report.WriteMarkdownSummary] for many seeds. For real nodes it has what the
// terminal shows, and folds the details of the first failure.
func WriteMarkdown(w io.Writer, r result.Result) error {
	p := huntPage{r}
	answer := slices.Concat([]string{p.Label() + ": " + p.Headline(), story.With("next: ", p.Next())}, p.Scope(),
		p.Warnings())

	var failures []string
	details := p.AcceptAllEntries()
	if urgent := p.UrgentFailures(); len(urgent) > 0 {
		failures, details = []string{urgent[0].Message()}, p.failureText(urgent[0])+details
	}
	failures = append(failures, p.otherFailureLines()...)

	for _, g := range p.UnnamedGroups() {
		line := fmt.Sprintf("%s in %s", g.Kind, p.Frequency(g))
		if g.End == string(harness.Unknown) && g.Checker != "" {
			line += ": " + g.Problem
		}
		failures = append(failures, line)
	}

	body := report.MarkdownList(append(answer, failures...))
	if grid := p.Grid(); grid != nil {
		body += "\n" + grid.markdown() + "\n"
	}

	if r.Plan.Target == "" {
		body, details = body+report.MarkdownList(p.Remarks()), Text(r)+"\n"
	} else {
		body += report.MarkdownList(append([]string{p.effortSummary()}, p.briefRemarks()...))
		details += p.unnamedFailuresText() + p.CoverageSummary() + "\n" +
			plaintext.PrefixLines("", report.LoggedEventsText(r.Tally.Logged))
	}
	return report.WriteSummarySection(w, cmp.Or(r.Plan.Target, huntTitle), strings.ToLower(p.Label()), body, details)
}
