package result

import (
	"cmp"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/story"
)

// A ClaimRow counts the runs of a hunt by what they found out about one claim.
type ClaimRow struct {
	Name     string `json:"name"`
	Workload string `json:"workload,omitempty"`
	Held     int    `json:"held,omitempty"`
	Violated int    `json:"violated,omitempty"`
	// Both count runs that did not check the claim. A run is Missed if it should have checked the
	// claim, and Unexercised if it did nothing that tests the claim.
	Missed      int    `json:"missed,omitempty"`
	Unexercised int    `json:"unexercised,omitempty"`
	Why         string `json:"why,omitempty"` // why one of those runs did not check the claim
	// NotClaimed is set if the store has excluded the claim in those runs.
	NotClaimed bool `json:"not_claimed,omitempty"`
	// The sums of the cases of all runs, as in [harness.ClaimResult].
	Checked int            `json:"checked,omitempty"`
	Exempt  map[string]int `json:"exempt,omitempty"`
}

func claimRowOf(c harness.ClaimResult) ClaimRow {
	row := ClaimRow{Name: c.Name, Workload: c.Workload, NotClaimed: c.Outcome == harness.ClaimNotClaimed}
	row.Checked, row.Exempt = c.Checked, c.Exempt
	switch {
	case c.Outcome == harness.ClaimHeld:
		row.Held = 1
	case c.Outcome == harness.ClaimViolated:
		row.Violated = 1
	case c.Missed():
		row.Missed = 1
		row.Why = c.Detail
	default:
		row.Unexercised = 1
		row.Why = c.Detail
	}
	return row
}

func (t *Tally) addClaim(more ClaimRow) {
	i := slices.IndexFunc(t.Claims, func(r ClaimRow) bool {
		return r.Name == more.Name && r.Workload == more.Workload
	})
	if i < 0 {
		t.Claims = append(t.Claims, more)
		return
	}

	row := &t.Claims[i]
	// Once a run has missed the claim, keep that run's reason, which the user must act on.
	if row.Missed == 0 {
		row.Why = cmp.Or(more.Why, row.Why)
	}

	row.NotClaimed = row.NotClaimed && more.NotClaimed
	row.Held += more.Held
	row.Violated += more.Violated
	row.Missed += more.Missed
	row.Unexercised += more.Unexercised

	row.Checked += more.Checked
	row.Exempt = claim.SumOfExemptions(row.Exempt, more.Exempt)
}

// ClaimResults returns the result of each claim over all runs. A claim counts as checked if at
// least one run has checked it.
func (t Tally) ClaimResults() (all []harness.ClaimResult) {
	for _, row := range t.Claims {
		c := harness.ClaimResult{Name: row.Name, Workload: row.Workload, Checked: row.Checked, Exempt: row.Exempt}
		runs := story.Count(row.Held+row.Violated+row.Missed+row.Unexercised, "run", "runs")
		switch {
		case row.Violated > 0:
			c.Outcome = harness.ClaimViolated
			c.Detail = fmt.Sprintf("in %d of %s", row.Violated, runs)
		case row.Held > 0:
			c.Outcome = harness.ClaimHeld
			c.Detail = fmt.Sprintf("checked in %d of %s", row.Held, runs)
		case row.NotClaimed:
			c = claim.NotClaimed(row.Name)
		default:
			c.Outcome = harness.ClaimNotChecked
			c.Detail = row.Why
			c.Unexercised = row.Missed == 0
		}
		all = append(all, c)
	}
	return all
}
