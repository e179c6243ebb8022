package report

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/hunt"
	"cartwheel/internal/junit"
	"cartwheel/internal/plaintext"
)

// JUnit writes results for CI systems, as XML. Each run is a suite, and each checker a test:
// invalid is a failure, and unknown an error. The test "run" is an error if the run does not prove
// enough.
func JUnit(w io.Writer, results []harness.Result) error {
	var suites []*junit.Suite
	for _, res := range results {
		s := junit.ForRun(title(res), res)
		verdict := class(res, res.Verdict)
		for _, f := range res.Findings {
			s.Add(f.Checker, class(res, f.Verdict), f.Summary, findingText(res, f))
			if f.Verdict != harness.Valid {
				verdict = string(harness.Valid) // the checker's test has failed already
			}
		}
		s.Add("run", verdict, strings.Join(res.Reasons, "; "), "")
		suites = append(suites, s)
	}
	return junit.WriteAll(w, suites...)
}

// HuntJUnit is [JUnit] for many seeds. Each group of failures is a test, and so are "all seeds".
func HuntJUnit(w io.Writer, r hunt.Result) error {
	p, s := huntPage{r}, junit.New(huntTitle, r.Took)
	for _, g := range r.Groups {
		class := p.ClassOf(g)
		if r.Verdict == harness.Valid { // unknown seeds were allowed
			class = string(harness.Valid)
		}
		s.Add(g.Kind.String(), class, p.Since(g), g.Says)
	}
	s.Add("all seeds", p.Class(), p.Headline(), HuntText(r))
	return junit.WriteAll(w, s)
}

const huntTitle = "simulated seeds"

func findingText(res harness.Result, f harness.Finding) string {
	var b bytes.Buffer
	t := &teller{w: bufio.NewWriter(&b)}
	t.finding(f, class(res, f.Verdict), func(*harness.Anomaly) string { return "" })
	_ = t.w.Flush() // a buffer takes everything
	return b.String()
}

// Summary writes results as Markdown, for the page of a CI job: the verdicts with their reasons,
// and what [Text] tells, folded.
func Summary(w io.Writer, results []harness.Result) error {
	for _, res := range results {
		var text strings.Builder
		if err := Text(&text, res); err != nil {
			return err
		}
		first, more := headline(res)
		reasons := append([]string{brief(first, res.Findings)}, more...)
		if err := summarize(w, title(res), res.Word(), reasons, text.String()); err != nil {
			return err
		}
	}
	return nil
}

// HuntSummary is [Summary] for many seeds.
func HuntSummary(w io.Writer, r hunt.Result) error {
	p := huntPage{r}
	reasons := append([]string{p.Headline()}, r.Problems...)
	for _, g := range r.Groups {
		reasons = append(reasons, fmt.Sprintf("%s in %s", g.Kind, p.Often(g)))
	}
	return summarize(w, huntTitle, strings.ToLower(p.Word()), reasons, HuntText(r)+"\n")
}

// summarize writes one verdict of a summary. The story ends with a newline.
func summarize(w io.Writer, title, verdict string, reasons []string, story string) error {
	var b bytes.Buffer
	fmt.Fprintf(&b, "### %s: %s\n\n", plaintext.Markdown(title), verdict)
	for _, reason := range reasons {
		fmt.Fprintf(&b, "- %s\n", plaintext.Markdown(strings.ReplaceAll(reason, "\n", " ")))
	}
	fence := "```"
	for strings.Contains(story, fence) {
		fence += "`"
	}
	fmt.Fprintf(&b, "\n<details><summary>the whole story</summary>\n\n%stext\n%s%s\n\n</details>\n\n",
		fence, plaintext.Lines(story), fence)
	if _, err := w.Write(b.Bytes()); err != nil {
		return fmt.Errorf("write summary: %w", err)
	}
	return nil
}

// title names a run among others.
func title(res harness.Result) string {
	name := cmp.Or(res.Plan.Suite, "history")
	if res.Plan.World != "" {
		name += " on " + res.Plan.World
	}
	return plaintext.Line(name)
}
