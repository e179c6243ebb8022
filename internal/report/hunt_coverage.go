package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/internal/search/hunt"
)

// coverage continues a sentence with the share of the combinations that the hunt has had.
func (p huntPage) coverage() string {
	all, covered := p.Plan.Combinations, len(p.Tally.Covered)
	if all == 0 {
		return ""
	}
	return fmt.Sprintf("; covered %d of %d combinations (%d%%)", covered, all, 100*covered/all)
}

// leads returns a line for each lead, the open ones first.
func (p huntPage) leads() (lines []string) {
	var followed []string
	for _, l := range p.Tally.Leads {
		if l.Run != "" {
			l.Text += " (" + l.Run + ")"
		}
		if slices.Contains(p.Tally.Followed, l.Name) {
			followed = append(followed, fmt.Sprintf("lead of seed %d, followed up: %s", l.Seed, l.Text))
		} else {
			lines = append(lines, fmt.Sprintf("open lead of seed %d: %s", l.Seed, l.Text))
		}
	}
	return append(lines, followed...)
}

// An activity is a row of the table of a hunt's time.
type activity struct {
	Name  string
	Time  time.Duration
	Share string
}

// Activities says where the time of the runs went, the largest part first.
func (p huntPage) Activities() (all []activity) {
	var total time.Duration
	for _, d := range p.Tally.Spent {
		total += d
	}
	for _, name := range slices.Sorted(maps.Keys(p.Tally.Spent)) {
		d := p.Tally.Spent[name]
		share := percent(float64(d) / float64(total))
		all = append(all, activity{name, d.Round(time.Second), share})
	}
	slices.SortStableFunc(all, func(a, b activity) int { return cmp.Compare(b.Time, a.Time) })
	return all
}

// WriteRate returns the acknowledged writes for each second of load.
func (p huntPage) WriteRate() int {
	return int(float64(p.Tally.Writes) / max(p.Tally.Spent[hunt.Load].Seconds(), 1))
}
