package page

import (
	"cmp"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/report"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/nemesis/episode"
)

// An episodeRow is a row of the table of a hunt's episodes.
type episodeRow struct {
	result.Row
	Sentence string // empty if this release does not know the episode
	Verdict  harness.Verdict
}

// Episodes returns the episodes that have run, the failed ones first.
func (p huntPage) Episodes() (rows []episodeRow) {
	for _, row := range p.EpisodeRows() {
		e, _ := episode.Find(row.Name)
		verdict := harness.Valid
		if row.Invalid > 0 {
			verdict = harness.Invalid
		} else if row.Unknown == row.Runs {
			verdict = harness.Unknown
		}
		rows = append(rows, episodeRow{row, e.Sentence, verdict})
	}

	slices.SortStableFunc(rows, func(a, b episodeRow) int { return cmp.Or(b.Invalid-a.Invalid, b.Unknown-a.Unknown) })
	return rows
}

// EpisodeCount says how many of the possible episodes have run, or is empty if none was possible.
func (p huntPage) EpisodeCount() string {
	if p.Plan.Episodes == 0 {
		return ""
	}
	return fmt.Sprintf("%d of %s episodes", len(p.EpisodeRows()), report.GroupDigits(p.Plan.Episodes))
}

// episodeShareLine gives the share of the episodes that have run, and the budget for all of them.
func (p huntPage) episodeShareLine() string {
	done := len(p.EpisodeRows())
	if p.Plan.Episodes <= done {
		return ""
	}

	line := fmt.Sprintf("ran %s (%s)", p.EpisodeCount(), report.FormatPercent(float64(done)/float64(p.Plan.Episodes)))
	if needed := p.budgetAtThisPace(done, p.Plan.Episodes); needed != "" && done > 0 {
		line += "; at this pace, all need --budget " + needed + ", or several hunts with --state"
	}
	return line
}
