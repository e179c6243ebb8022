package page

import (
	"cmp"
	"fmt"
	"slices"

	"cartwheel/harness"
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
	return fmt.Sprintf("%d of %d episodes", len(p.EpisodeRows()), p.Plan.Episodes)
}
