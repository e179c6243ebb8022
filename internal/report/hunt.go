package report

import (
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/cluster/sim/seeds"
	"cartwheel/internal/report/label"
	"cartwheel/internal/search/hunt"
)

// HuntFile is the page that WriteHunt writes. It is not index.html, so that merging a hunt into
// the results folder does not overwrite the list of runs.
const HuntFile = "hunt.html"

// WriteHunt makes the page of a hunt in its folder.
func WriteHunt(dir string, r hunt.Result) error {
	return writePage(filepath.Join(dir, HuntFile), HuntFile, huntPage{r})
}

// HuntText returns the result of a hunt as plain text.
func HuntText(r hunt.Result) string {
	p := huntPage{r}
	var b strings.Builder
	for _, f := range p.Named() {
		b.WriteString(f.Title() + "\n" + p.text(f))
	}
	for _, g := range p.Unnamed() {
		fmt.Fprintf(&b, "%s\n  %s\n", g.Kind, p.Since(g))
		if g.End == string(harness.Unknown) && g.First.Run != "" {
			fmt.Fprintf(&b, "  %s\n  report: %s\n", strings.TrimPrefix(g.Says, "UNKNOWN: "),
				filepath.Join(r.Folder, g.First.Run, IndexFile))
		}
		for _, s := range g.Shapes() {
			if r.Plan.Target != "" {
				fmt.Fprintf(&b, "  seed %d: %s: %s%s\n", s.Seed, s.Shape, s.Size,
					story.With(", in ", s.Shrunk))
				continue
			}
			fmt.Fprintf(&b, "  %s: %d of %d shrunk, first seed %d\n", s.Shape, s.Count, s.Of,
				s.Seed)
		}
	}
	b.WriteString(p.Paste())
	fmt.Fprintf(&b, "%s: %s\n", p.Word(), p.Headline())
	for _, problem := range p.Remarks() {
		fmt.Fprintf(&b, "  %s\n", problem)
	}
	if r.Plan.Target != "" {
		fmt.Fprintf(&b, "%s\n", p.Tried())
	}
	if text := loggedText(r.Tally.Logged); text != "" {
		fmt.Fprintln(&b, text)
	}
	return strings.TrimSuffix(b.String()+p.Confidence(), "\n")
}

type huntPage struct{ hunt.Result }

func (p huntPage) Word() string {
	word, _ := p.Tally.Word(p.Verdict)
	return word
}

func (p huntPage) Class() string {
	if p.Verdict == harness.Invalid && p.Tally.Meant == p.Tally.Failures {
		return "found"
	}
	return string(p.Verdict)
}

// ClassOf returns a group's CSS class. Crashes and similar failures look like invalid runs.
func (huntPage) ClassOf(g hunt.Group) string {
	if g.End == "found" || g.End == "unknown" {
		return g.End
	}
	return "invalid"
}

func (p huntPage) Headline() string {
	_, failures := p.Tally.Word(p.Verdict)
	if p.Plan.Target != "" {
		return p.targetHeadline()
	}
	return fmt.Sprintf("%d of %s tried: %d valid, %d unknown, %s", p.Tally.Seeds,
		story.Count(p.Plan.Seeds, "seed", "seeds"), p.Tally.Valid, p.Tally.Unknown, failures)
}

// Tried summarizes which workloads and faults a hunt on real nodes has and has not covered.
func (p huntPage) Tried() string {
	var tried []string
	for _, row := range p.Rows() {
		if row.Runs > 0 && !strings.Contains(row.Name, "=") {
			tried = append(tried, fmt.Sprintf("%s (%s)", row.Name, count(row.Runs, "run", "runs")))
		}
	}
	text := fmt.Sprintf("tried %s under %s", count(p.Tally.Operations, "successful operation",
		"successful operations"), count(p.Tally.Faults, "verified fault", "verified faults")) +
		story.With(": ", strings.Join(tried, ", ")) +
		story.With("; ", p.Tally.Points.String())
	if len(p.newNames()) > 0 { // otherwise the headline has it
		text += p.coverage() + p.omitted()
	}
	return text
}

// omitted continues a sentence with the workloads and faults that have not run.
func (p huntPage) omitted() string {
	var untried []string
	for _, row := range p.Rows() {
		if row.Runs == 0 {
			untried = append(untried, row.Name)
		}
	}
	return story.With("; not tried: ", rowNames(untried)) +
		story.With("; not possible here: ", rowNames(p.Plan.Unavailable))
}

// rowNames joins names such as "fault clock", without repeating their first word.
func rowNames(names []string) string {
	var kinds, parts []string
	byKind := map[string][]string{}
	for _, name := range names {
		kind, rest, _ := strings.Cut(name, " ")
		if byKind[kind] == nil {
			kinds = append(kinds, kind)
		}
		byKind[kind] = append(byKind[kind], rest)
	}
	for _, kind := range kinds {
		list := byKind[kind]
		if len(list) > 1 {
			kind += "s"
		}
		parts = append(parts, kind+" "+strings.Join(list, ", "))
	}
	return strings.Join(parts, " and ")
}

// Remarks returns the problems of the hunt, the claims that it has not checked, and the limits of
// the store that it has met.
func (p huntPage) Remarks() []string {
	remarks := slices.Clone(p.Problems)
	var reasons []string
	claims := map[string][]string{} // by reason
	for _, c := range p.Tally.ClaimResults() {
		if c.Outcome != harness.ClaimNotChecked {
			continue
		}
		if claims[c.Detail] == nil {
			reasons = append(reasons, c.Detail)
		}
		claims[c.Detail] = append(claims[c.Detail], label.Claim(c))
	}
	for _, why := range reasons {
		remarks = append(remarks, "not checked in any run: "+strings.Join(claims[why], ", ")+": "+why)
	}
	for _, limit := range p.Tally.Limits {
		remarks = append(remarks, "limit: "+limit)
	}
	return append(remarks, p.leads()...)
}

func (p huntPage) Often(g hunt.Group) string {
	if p.Plan.Target != "" {
		return fmt.Sprintf("%d of %s", g.Count, count(p.Tally.Seeds, "run", "runs"))
	}
	share := float64(g.Count) / float64(p.Tally.Seeds)
	return fmt.Sprintf("%s (%s)", count(g.Count, "seed", "seeds"), rarePercent(share))
}

func (p huntPage) Since(g hunt.Group) string {
	after := ""
	if g.After > 0 {
		after = " after " + g.After.Round(time.Second).String()
	}
	return fmt.Sprintf("%s, first seed %d%s: %s", p.Often(g), g.First.Seed, after, g.First.Repeat)
}

// Confidence estimates the share of simulated seeds that fail. Runs on real nodes are few, and are
// no random sample.
func (p huntPage) Confidence() string {
	if p.Plan.Target != "" || p.Tally.Seeds-p.Tally.Unknown < label.IntervalMin {
		return ""
	}
	lo, hi := seeds.Interval(p.Tally.Failures, p.Tally.Seeds-p.Tally.Unknown)
	return fmt.Sprintf("with 95%% confidence, between %s and %s of all seeds fail",
		rarePercent(lo), rarePercent(hi))
}

// rarePercent formats a percentage with at least two significant digits, however small it is.
func rarePercent(share float64) string {
	switch {
	case share < 1e-12: // rounding error
		return "0%"
	case share < 0.01:
		return strconv.FormatFloat(100*share, 'f', -1-int(math.Floor(math.Log10(share))), 64) + "%"
	}
	return percent(share)
}
