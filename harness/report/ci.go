package report

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/search/hunt"
	"cartwheel/harness/verdict/junit"
	"cartwheel/internal/plaintext"
)

// WriteJUnit writes results for CI systems, as XML. Each run is a suite, and each checker a test:
// invalid is a failure, and unknown an error. The test "run" is an error if the run is
// inconclusive.
func WriteJUnit(w io.Writer, results []harness.Result) error {
	var suites []*junit.Suite
	for _, res := range results {
		s := junit.ForRun(runTitle(res), res)
		verdict := verdictClass(res, res.Verdict)
		for _, f := range res.Findings {
			s.Add(f.Checker, findingClass(res, f), label.SummaryWithExplanation(f), findingText(res, f))
			if f.Verdict != harness.Valid {
				verdict = string(harness.Valid) // the checker's test has failed already
			}
		}
		s.AddUncheckedClaims(label.ClaimsBeyondSummaries(res))
		s.Add("run", verdict, strings.Join(res.Reasons, "; "), "")
		suites = append(suites, s)
	}
	return junit.WriteAll(w, suites...)
}

// WriteHuntJUnit is [WriteJUnit] for many seeds. Each group of failures is a test, and so are "all
// seeds".
func WriteHuntJUnit(w io.Writer, r hunt.Result) error {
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
		s.Add(strings.Join(ids, ": "), class, p.DescribeFirstSeed(g), g.Says)
	}

	claims := p.Claims()
	for i := range claims { // a hunt that has passed must have no test with an error
		claims[i].Unexercised = claims[i].Unexercised || r.Verdict == harness.Valid
	}

	s.AddUncheckedClaims(claims)
	s.Add("all seeds", p.Class(), p.Label()+": "+p.Headline(), HuntText(r))
	if out := s.Testcases[len(s.Testcases)-1].SystemOut; out != nil { // a pass can have warnings
		out.Data = plaintext.EscapeMultiline(HuntText(r))
	}
	return junit.WriteAll(w, s)
}

const huntTitle = "simulated seeds"

func findingText(res harness.Result, f harness.Finding) string {
	var b bytes.Buffer
	t := &textWriter{w: bufio.NewWriter(&b)}
	t.writeFinding(res, f)
	_ = t.w.Flush() // writing to a buffer cannot fail
	return b.String()
}

// WriteMarkdownSummary writes results as Markdown, for the page of a CI job: the verdicts with
// their reasons, and the output of [WriteText], folded.
func WriteMarkdownSummary(w io.Writer, results []harness.Result) error {
	for _, res := range results {
		var text strings.Builder
		if err := WriteText(&text, res); err != nil {
			return err
		}

		first, more := headline(res)
		reasons := append([]string{withoutExample(first, res.Findings)}, more...)
		if what := firstViolationSentences(res); len(what) > 0 {
			reasons = slices.Insert(reasons, 1, strings.Join(what, " "))
		}

		for _, f := range res.Findings {
			if outcome := label.FindingOutcome(f); outcome != string(f.Verdict) {
				reasons = append(reasons, outcome+": "+label.Finding(f))
			}
		}

		for _, warning := range warnings(res) {
			reasons = append(reasons, "warning: "+warning)
		}

		err := writeSummarySection(w, runTitle(res), res.Word(), markdownList(reasons), text.String())
		if err != nil {
			return err
		}
	}
	return nil
}

// WriteHuntMarkdown is [WriteMarkdownSummary] for many seeds. For real nodes it has what the terminal
// shows, and folds the details of the first failure.
func WriteHuntMarkdown(w io.Writer, r hunt.Result) error {
	p := huntPage{r}
	answer := slices.Concat([]string{p.Label() + ": " + p.Headline(), story.With("next: ", p.Next())}, p.Scope(), p.Warnings())

	var failures []string
	details := p.AcceptAllEntries()
	if urgent := p.UrgentFailures(); len(urgent) > 0 {
		failures, details = []string{urgent[0].Message()}, p.failureText(urgent[0])+details
	}
	failures = append(failures, p.otherFailureLines()...)

	for _, g := range p.UnnamedGroups() {
		line := fmt.Sprintf("%s in %s", g.Kind, p.Frequency(g))
		if g.End == string(harness.Unknown) && g.Checker != "" {
			line += ": " + g.Says
		}
		failures = append(failures, line)
	}

	body := markdownList(append(answer, failures...))
	if grid := p.Grid(); grid != nil {
		body += "\n" + grid.markdown() + "\n"
	}

	if r.Plan.Target == "" {
		body, details = body+markdownList(p.Remarks()), HuntText(r)+"\n"
	} else {
		body += markdownList(append([]string{p.effortSummary()}, p.briefRemarks()...))
		details += p.unnamedFailuresText() + p.CoverageSummary() + "\n" + prefixLines("", loggedEventsText(r.Tally.Logged))
	}
	return writeSummarySection(w, cmp.Or(r.Plan.Target, huntTitle), strings.ToLower(p.Label()), body, details)
}

// markdownList returns the texts that are not empty as a Markdown list.
func markdownList(texts []string) (list string) {
	for _, text := range texts {
		list += prefixLines("- ", plaintext.EscapeMarkdown(strings.ReplaceAll(text, "\n", " ")))
	}
	return list
}

// writeSummarySection writes one verdict of a summary. The body is Markdown, and the details are
// plain text. Both end with a newline.
func writeSummarySection(w io.Writer, title, verdict, body, details string) error {
	var b bytes.Buffer
	fmt.Fprintf(&b, "### %s: %s\n\n%s", plaintext.EscapeMarkdown(title), verdict, body)
	fence := fenceFor(details, "```")
	fmt.Fprintf(&b, "\n<details><summary>details</summary>\n\n%stext\n%s%s\n\n</details>\n\n",
		fence, plaintext.EscapeMultiline(details), fence)
	if _, err := w.Write(b.Bytes()); err != nil {
		return fmt.Errorf("write summary: %w", err)
	}
	return nil
}

// runTitle returns a run's name in a list of runs.
func runTitle(res harness.Result) string {
	name := cmp.Or(res.Plan.Suite, "history")
	if res.Plan.World != "" {
		name += " on " + describeBackend(res.Plan.World)
	}
	return plaintext.Line(name)
}
