package result

import (
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/search/seeds"
)

// A Tally counts the results of seeds. Its zero value has counted none.
type Tally struct {
	Seeds   int `json:"seeds"`
	Valid   int `json:"valid"` // in simulation, includes seeds that only lack required events
	Unknown int `json:"unknown"`
	// LackingCoverage counts the unknown runs on real nodes that only lack coverage: a required
	// event, the check of a claim, or the effect of a fault. Other runs can provide that coverage,
	// so these runs do not by themselves make the hunt's verdict unknown.
	LackingCoverage  int `json:"thin,omitempty"`
	Failures         int `json:"failures"` // invalid, crashed, hung or diverged
	Diverged         int `json:"diverged"` // two runs of the seed gave different results
	Found            int `json:"found"`    // failures except those that only diverged
	ExpectedFailures int `json:"meant"`    // how many of Found were expected failures
	// Known counts the runs that had only known failures, and Cut the runs that the hunt ended
	// before they had a verdict. Neither count is included in Valid, Unknown or Failures.
	Known      int `json:"known,omitempty"`
	EndedEarly int `json:"cut,omitempty"`
	// Runs on real nodes that have no seed of their own, such as control runs and replays. Only
	// their failures count.
	Extra int `json:"extra,omitempty"`
	// total virtual time of the seeds that ran to their end, without second runs
	Virtual time.Duration `json:"virtual"`

	Missing map[string]int `json:"missing,omitempty"` // by required event: valid seeds without it
	Seen    map[string]int `json:"seen,omitempty"`    // by required event: seeds with it

	// Real nodes only: runs by workload and fault, successful operations, and verified faults.
	Tried       map[string]Row `json:"tried,omitempty"`
	Operations  int            `json:"operations,omitempty"`
	Faults      int            `json:"faults,omitempty"`
	ShortFaults int            `json:"short_faults,omitempty"` // see RunSummary
	Claims      []ClaimRow     `json:"claims,omitempty"`

	Logged []harness.LoggedEvent `json:"logged,omitempty"` // of all runs together
	Points Points                `json:"points,omitzero"`
	// Sentences about what has limited the hunt, such as why a run had to be repeated under easier
	// conditions, or why a run had no verdict.
	Limits []string `json:"limits,omitempty"`
	Record `json:"record,omitzero"`
}

// SeedsPerEventOfAllWorkloads is Rules.SeedsPerEventMin for a search over all workloads. In such a
// search only a few seeds run each workload, so all of those seeds may lack a required event by
// chance.
const SeedsPerEventOfAllWorkloads = 5

// Rules say how a verdict is derived from a tally.
type Rules struct {
	UnknownOK        bool // unknown seeds do not make the verdict unknown
	SeedsPerEventMin int  // an event is reported as never seen only if at least this many seeds lack it
}

// Add counts a seed.
func (t *Tally) Add(o seeds.Outcome) { t.add(o, decodeSummary(o)) }

func (t *Tally) add(o seeds.Outcome, f RunSummary) {
	t.Seeds++
	t.addRunToRows(f)
	if o.End == seeds.Passed || o.End == seeds.Failed {
		t.Virtual += f.Virtual
	}
	if o.Differs {
		t.Diverged++
	}

	switch {
	case f.EndedEarly:
		t.EndedEarly++
	case f.Known && slices.ContainsFunc(f.Failures, func(g Group) bool { return g.Name == "" }):
		t.Unknown++
	case f.Known:
		t.Known++
		t.addEvents(f.Seen, f.Missing)
	case o.End == seeds.Passed:
		t.addNonFailingSeed(f)
	case o.End == seeds.Diverged:
		t.Failures++
	default:
		t.Failures++
		t.Found++
		if len(f.Failures) > 0 {
			// Count the run's events: the hunt may still pass, if the baseline has the same
			// failures.
			t.addEvents(f.Seen, nil)
		}
		if o.End == seeds.Failed && o.Report.Error == "" && !o.Differs && f.Control {
			t.ExpectedFailures++
		}
	}
}

func (t *Tally) addExtraRun(f RunSummary) {
	t.Extra++
	t.addRunToRows(f)
	if len(f.Failures) > 0 && !f.Known {
		t.Failures++
		t.Found++
	}
}

func (t *Tally) addEvents(seen, missing []string) {
	for _, e := range seen {
		increment(&t.Seen, e, 1)
	}
	for _, e := range missing {
		increment(&t.Missing, e, 1)
	}
}

// addNonFailingSeed counts a seed that did not fail. A short run may lack some required events;
// each of them must then happen in at least one other seed.
func (t *Tally) addNonFailingSeed(f RunSummary) {
	t.addEvents(f.Seen, nil)
	if f.LacksCoverage {
		t.addEvents(nil, f.Missing)
	}
	switch {
	case f.countsAsValid():
		t.Valid++
	case f.LacksCoverage:
		t.Unknown++
		t.LackingCoverage++
	default:
		t.Unknown++
	}
}

func (t *Tally) merge(u Tally) {
	t.mergeCoverage(u)
	t.Seeds += u.Seeds
	t.Valid += u.Valid
	t.Unknown += u.Unknown
	t.LackingCoverage += u.LackingCoverage
	t.Failures += u.Failures
	t.Diverged += u.Diverged
	t.Found += u.Found
	t.ExpectedFailures += u.ExpectedFailures
	t.Known += u.Known
	t.EndedEarly += u.EndedEarly
	t.Extra += u.Extra
	t.Virtual += u.Virtual
	for e, n := range u.Missing {
		increment(&t.Missing, e, n)
	}

	for e, n := range u.Seen {
		increment(&t.Seen, e, n)
	}
}

func increment[N int | time.Duration](counts *map[string]N, key string, amount N) {
	if *counts == nil {
		*counts = map[string]N{}
	}
	(*counts)[key] += amount
}

// VerdictText formats the overall verdict and the number of failures for display.
func (t Tally) VerdictText(v harness.Verdict) (verdict, failures string) {
	failures = story.Count(t.Failures-t.ExpectedFailures, "failure", "failures")
	if t.ExpectedFailures > 0 {
		failures += ", " + story.Count(t.ExpectedFailures, "expected failure", "expected failures")
	}
	if t.Known > 0 && v == harness.Valid {
		return "NO NEW FAILURE", failures
	}
	all := harness.Plan{Control: t.ExpectedFailures == t.Failures}
	return strings.ToUpper(all.VerdictText(v)), failures
}

// MissingEvents lists the required events that happened in no seed.
func (t Tally) MissingEvents(r Rules) []string {
	var out []string
	for _, e := range slices.Sorted(maps.Keys(t.Missing)) {
		if t.Seen[e] == 0 && t.Missing[e] >= r.SeedsPerEventMin {
			out = append(out, e)
		}
	}
	return out
}

// Verdict returns the verdict for all seeds. complete is false if some results are missing. An
// unknown seed proves nothing, so it must not count as a pass.
func (t Tally) Verdict(r Rules, complete bool) harness.Verdict {
	switch {
	case t.Found > 0:
		return harness.Invalid
	case !complete, t.Diverged > 0, t.Valid+t.Known == 0, len(t.MissingEvents(r)) > 0,
		t.Unknown > t.LackingCoverage && !r.UnknownOK,
		slices.ContainsFunc(t.ClaimResults(), harness.ClaimResult.Missed) && !r.UnknownOK:
		return harness.Unknown
	}
	return harness.Valid
}
