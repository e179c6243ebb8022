package page

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/report"
	"cartwheel/harness/search/hunt/result"
)

// CoverageSummary summarizes which workloads and faults a hunt on real nodes has covered.
func (p huntPage) CoverageSummary() string {
	var tried []string
	for _, row := range p.Rows() {
		if row.Runs > 0 && !strings.Contains(row.Name, "=") {
			tried = append(tried, fmt.Sprintf("%s (%s)", row.Name, report.FormatCount(row.Runs, "run", "runs")))
		}
	}
	return p.effortSummary() + story.With(": ", strings.Join(tried, ", ")) +
		story.With("; ", p.Tally.Points.String())
}

// effortSummary counts the operations and the faults of the search.
func (p huntPage) effortSummary() string {
	t := p.Tally
	if t.Seeds == 0 && t.Operations == 0 { // a control run and its replays may have decided the hunt
		return "finished no run of the search"
	}

	text := fmt.Sprintf("tried %s under %s",
		report.FormatCount(t.Operations, "successful operation", "successful operations"),
		report.FormatCount(t.Faults, "verified fault", "verified faults"))
	if t.ShortFaults > 0 {
		text += fmt.Sprintf(" (%s long, %s shorter than %v)",
			report.GroupDigits(t.Faults-t.ShortFaults), report.GroupDigits(t.ShortFaults), result.ShortFaultTime)
	}
	text += story.With(", with ", p.EpisodeCount())
	if t.RedundancyChecks > 0 {
		text += ", and checked the redundancy of " + report.FormatCount(t.RedundancyChecks, "cluster", "clusters")
	}
	return text
}

// leftOutLines says briefly what a hunt that has passed has excused, or did not try.
func (p huntPage) leftOutLines() []string {
	if p.Plan.Target == "" || p.Verdict != harness.Valid {
		return nil
	}
	excused := story.With("excused: ", claim.DescribeExemptions(p.Tally.ClaimResults()))
	return slices.Concat([]string{excused}, p.untriedLines(), []string{p.missingSituationsLine(), p.episodeShareLine()})
}

// untestedLines returns lines with the workloads, faults and settings that have not run.
func (p huntPage) untestedLines() []string {
	lines := p.untriedLines()
	if len(p.Plan.Unavailable) > 0 {
		lines = append(lines, "not possible here: "+joinRowNames(p.Plan.Unavailable))
	}
	return lines
}

// untriedLines names those that were possible, and the budget for the kinds of fault and the
// settings.
func (p huntPage) untriedLines() (lines []string) {
	var untried []string
	var offered, tried int
	for _, row := range p.Rows() {
		if row.Runs == 0 && !strings.HasPrefix(row.Name, result.SituationRowName("")) {
			untried = append(untried, row.Name)
		}
		isKindOrSetting := strings.HasPrefix(row.Name, result.FaultRowName("")) ||
			strings.HasPrefix(row.Name, result.SettingRowName(""))
		if isKindOrSetting && slices.Contains(p.Plan.Offered, row.Name) {
			offered, tried = offered+1, tried+min(row.Runs, 1)
		}
	}

	if len(untried) > 0 {
		lines = append(lines, "not tried: "+joinRowNames(untried))
	}
	if needed := p.budgetAtThisPace(tried, offered); needed != "" && !p.Plan.OnlyEpisodes {
		lines = append(lines, "at this pace, every kind of fault and every setting needs --budget "+needed)
	}
	return lines
}

// budgetAtThisPace estimates the budget that a hunt needs if it has used up its own before it could
// try all of something. Otherwise it returns "".
func (p huntPage) budgetAtThisPace(tried, all int) string {
	hasUsedBudget := p.Plan.Budget > 0 && p.Took >= p.Plan.Budget/2 && p.Tally.Found == 0
	if tried >= all || !hasUsedBudget {
		return ""
	}

	needed := max(p.Took, p.Plan.Budget) * time.Duration(all) / time.Duration(max(tried, 1))
	if needed >= 2*time.Hour {
		return fmt.Sprintf("%dh", needed/time.Hour+1)
	}
	return fmt.Sprintf("%dm", needed/time.Minute+1)
}

func (p huntPage) missingSituationsLine() string {
	var situations []string
	for _, row := range p.Rows() {
		if name, ok := strings.CutPrefix(row.Name, result.SituationRowName("")); ok && row.Runs == 0 {
			situations = append(situations, name)
		}
	}
	return story.With("no run had ", strings.Join(situations, ", or "))
}

// gapLines says what a hunt has left out although its grid may show no gap.
func (p huntPage) gapLines() (lines []string) {
	for _, line := range []string{p.missingSituationsLine(), p.episodeShareLine()} {
		if line != "" {
			lines = append(lines, line)
		}
	}
	if points := p.Tally.Points; len(points.UntriedTogether()) > 0 {
		lines = append(lines, fmt.Sprintf("%d of %d crash points not tried on all nodes at once: "+
			"--nemesis crash=each+recovery", len(points.UntriedTogether()), len(points.Together)))
	}
	if faults := p.untriedFaults(); faults != "" {
		lines = append(lines, "not tried within the kinds that ran: --nemesis "+faults)
	}
	return lines
}

// untriedFaults returns the single faults that no run has verified, as --nemesis takes them. It leaves
// out the kinds that have not run at all.
func (p huntPage) untriedFaults() string {
	hasRun := func(fault string) bool { return p.Tally.Tried[result.FaultRowName(fault)].Runs > 0 }

	namesByKind := map[string][]string{}
	for _, fault := range p.Plan.Faults {
		if kind, name, _ := strings.Cut(fault, "="); hasRun(kind) && !hasRun(fault) {
			namesByKind[kind] = append(namesByKind[kind], name)
		}
	}

	var list []string
	for _, kind := range slices.Sorted(maps.Keys(namesByKind)) {
		list = append(list, kind+"="+strings.Join(namesByKind[kind], "+"))
	}
	return strings.Join(list, ",")
}

// Remarks returns what the hunt has left out, the store's limits that it has met, and its leads.
// Open leads come first, because the terminal shows only a few remarks.
func (p huntPage) Remarks() []string {
	remarks, followed := p.leadLines()
	if p.Verdict != harness.Valid { // otherwise Scope has these lines
		remarks = append(remarks, p.untestedLines()...)
	}

	remarks = append(remarks, p.uncheckedClaims(false)...)
	for _, warning := range p.Tally.Warnings {
		remarks = append(remarks, "warning: "+warning)
	}
	return slices.Concat(remarks, p.limitLines(), followed)
}

// limitLines says what the hunt has stopped testing, or could not decide, and why.
func (p huntPage) limitLines() (lines []string) {
	for _, limit := range p.Tally.Limits {
		lines = append(lines, "limit: "+limit)
	}
	return lines
}

// joinRowNames joins names such as "fault clock", without repeating their first word.
func joinRowNames(names []string) string {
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

// leadLines returns a line for each lead.
func (p huntPage) leadLines() (open, followed []string) {
	for _, l := range p.Tally.Leads {
		if l.Run != "" {
			l.Text += " (" + l.Run + ")"
		}
		if l.Outcome != "" || slices.Contains(p.Tally.Followed, l.Name) {
			l.Text += story.With("; result: ", l.Outcome)
			followed = append(followed, fmt.Sprintf("suspicious in seed %d, followed up: %s", l.Seed, l.Text))
		} else {
			open = append(open, fmt.Sprintf("suspicious in seed %d, not followed up: %s", l.Seed, l.Text))
		}
	}
	return open, followed
}

// openLeadsClause continues a sentence with the number of leads that no run has followed up.
func (p huntPage) openLeadsClause() string {
	open, _ := p.leadLines()
	if len(open) == 0 {
		return ""
	}
	return "; " + report.FormatCount(len(open), "suspicious observation is", "suspicious observations are") +
		" still open"
}

// A huntTimeRow is a row of the table of a hunt's time.
type huntTimeRow struct {
	Name  string
	Time  time.Duration
	Share string
}

// Activities says where the time of the runs went, the largest part first.
func (p huntPage) Activities() (all []huntTimeRow) {
	var total time.Duration
	for _, d := range p.Tally.Spent {
		total += d
	}
	for _, name := range slices.Sorted(maps.Keys(p.Tally.Spent)) {
		d := p.Tally.Spent[name]
		share := report.FormatPercent(float64(d) / float64(total))
		all = append(all, huntTimeRow{name, d.Round(time.Second), share})
	}
	slices.SortStableFunc(all, func(a, b huntTimeRow) int { return cmp.Compare(b.Time, a.Time) })
	return all
}

// WriteRate returns the acknowledged writes for each second of load.
func (p huntPage) WriteRate() int {
	return int(float64(p.Tally.Writes) / max(p.Tally.Spent[result.LoadActivity].Seconds(), 1))
}
