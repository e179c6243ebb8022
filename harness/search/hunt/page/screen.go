package page

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/report"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict"
	"cartwheel/harness/verdict/evidence"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/plaintext"
)

// Screen returns the text on which a hunt ends: its verdict, the example of its first failure, and
// a line for each other failure.
func Screen(r result.Result) report.Screen {
	p := huntPage{r}
	s := report.Screen{
		Verdict: p.Label(), Class: p.Class(), Headline: p.Headline(),
		Closing: []string{story.With("next: ", p.Next())}, Report: filepath.Join(r.Folder, PageFile),
	}

	var frequency []string
	if urgent := p.UrgentFailures(); len(urgent) > 0 {
		f := urgent[0]
		s.Example, s.Notes = f.Example, []string{f.consequencesLine()}
		frequency = append([]string{f.Title() + ". " + cmp.Or(f.Evidence, f.Frequency)}, f.Notes...)
		for _, c := range f.Commands {
			if !c.isDetail {
				s.Commands = append(s.Commands, report.Command{Purpose: c.Purpose, Line: c.Line})
			}
		}
	}
	s.Notes = slices.Concat(s.Notes, p.otherFailureLines(), frequency, p.recurringErrorLines())

	for i, g := range p.UnnamedGroups() {
		line := fmt.Sprintf("%s in %s", g.Kind, p.Frequency(g))
		if problem, isUnknown := strings.CutPrefix(g.Problem, "UNKNOWN: "); isUnknown { // its kind has no numbers
			line = fmt.Sprintf("unknown in %s, for example: %s", p.Frequency(g), problem)
		}
		for _, shape := range g.Shapes() {
			line += fmt.Sprintf("; %s: %d of %d shrunk", shape.Shape, shape.Count, shape.Of)
		}

		s.Notes = append(s.Notes, line)
		if i > 0 || r.Plan.Target != "" {
			continue
		}
		s.Example = strings.Split(g.Problem, "\n")
		if g.First.Repeat != "" {
			s.Commands = []report.Command{{Purpose: "repeat", Line: g.First.Repeat}}
		}
	}

	s.Notes = slices.Concat(s.Notes, p.warningsWith(p.missedClaimsLine()), p.briefScope(), p.leftOutLines(),
		firstLines(p.limitLines(), remarkLinesMax, "further limits"))
	return s
}

// recurringErrorLines returns the leads that may be a replica which has died behind a working
// quorum.
func (p huntPage) recurringErrorLines() (lines []string) {
	for _, l := range p.Tally.Leads {
		if strings.HasPrefix(l.Name, harness.LeadRecurringError+" ") && l.Run != "" {
			lines = append(lines, fmt.Sprintf("suspicious in seed %d: %s", l.Seed, l.Text))
		}
	}
	return lines
}

// consequencesLine says in one line what else was seen of a failure: its other symptoms, or else
// its other names.
func (f namedFailure) consequencesLine() string {
	var symptoms []string
	for _, r := range f.Related {
		if s := failure.Parse(r.Name).Symptom; !haveSameSymptom(r.Name, f.Name) && !slices.Contains(symptoms, s) {
			symptoms = append(symptoms, s)
		}
	}

	line := story.With("also seen as: ", cmp.Or(verdict.JoinFirstNames(symptoms), f.relatedNames()))
	return plaintext.Truncate(line, evidence.Width)
}

// missedClaimsLine names the claims that the hunt should have checked. If they have different
// reasons, it leaves those to the page.
func (p huntPage) missedClaimsLine() string {
	if byReason := p.uncheckedClaims(true); len(byReason) <= 1 {
		return strings.Join(byReason, "")
	}

	var names []string
	for _, c := range p.Claims() {
		if c.Missed() {
			names = append(names, label.Claim(c))
		}
	}
	return "not checked in any run: " + verdict.JoinFirstNames(names) + "; the report says why"
}
