package result

import (
	"slices"
	"time"
)

// A Record says what runs on real nodes have covered, and what that cost.
type Record struct {
	// The combinations of a verified fault with a workload, a form of data or a pattern of faults,
	// sorted. Only earlier releases have recorded them.
	Covered []string `json:"covered,omitempty"`
	Grid    Grid     `json:"grid,omitempty"` // empty in parts of earlier releases
	// Keys by what happened to them, as in "deleted while a node was unreachable".
	Keys   map[string]int `json:"keys,omitempty"`
	Writes int            `json:"writes,omitempty"` // that were acknowledged
	// Real time by activity, as in "load". Runs overlap, so the sum may exceed the hunt's time.
	Spent map[string]time.Duration `json:"spent,omitempty"`
	// How many clusters were checked for their redundancy after their faults.
	RedundancyChecks int `json:"redundancy_checks,omitempty"`

	// The first warnings of runs, without those that differ from another only in their numbers.
	Warnings []string `json:"warnings,omitempty"`

	Leads    []Lead   `json:"leads,omitempty"`
	Followed []string `json:"followed,omitempty"` // the leads whose follow-up run was conclusive
}

const warningsMax = 10

// LoadActivity is the activity in [Record.Spent] during which clients and faults run.
const LoadActivity = "load"

// A Lead is the first [harness.Lead] of its kind in a hunt.
type Lead struct {
	Name string `json:"name"`
	Text string `json:"text"`
	Seed uint64 `json:"seed,string"`
	Run  string `json:"run,omitempty"` // its folder, relative to the hunt's
	// The result of the run that followed up the lead, as in "seed 7 showed no violation". Outcome
	// is empty until there is such a run.
	Outcome string `json:"outcome,omitempty"`
}

// Add adds the record of further runs.
func (r *Record) Add(more Record) {
	r.Covered = slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.Covered, more.Covered))))
	for event, n := range more.Keys {
		increment(&r.Keys, event, n)
	}
	r.Grid.merge(more.Grid)
	r.Writes += more.Writes
	r.RedundancyChecks += more.RedundancyChecks
	for activity, d := range more.Spent {
		increment(&r.Spent, activity, d)
	}
	r.Leads = append(r.Leads, more.Leads...)
	r.Followed = append(r.Followed, more.Followed...)

	for _, warning := range more.Warnings {
		isAlike := func(other string) bool { return normalizeMessage(other) == normalizeMessage(warning) }
		if len(r.Warnings) < warningsMax && !slices.ContainsFunc(r.Warnings, isAlike) {
			r.Warnings = append(r.Warnings, warning)
		}
	}
}
