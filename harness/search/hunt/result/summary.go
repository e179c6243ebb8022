package result

import (
	"encoding/json"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/search/seeds"
)

// A RunSummary is what a worker reports about a seed.
type RunSummary struct {
	Verdict harness.Verdict `json:"verdict"`
	// A control run, which is expected to be invalid.
	Control bool     `json:"control,omitempty"`
	Reasons []string `json:"reasons,omitempty"`
	Lines   int      `json:"lines"` // length of the history
	// virtual time from the start of the load to the end of the run
	Virtual time.Duration `json:"virtual"`

	LacksCoverage bool     `json:"thin,omitempty"`    // see harness.Result
	Missing       []string `json:"missing,omitempty"` // required events that did not happen
	// Required events that happened, as "workload: event".
	Seen []string `json:"seen,omitempty"`

	Checker string `json:"checker,omitempty"` // the first checker that reported an anomaly
	Anomaly string `json:"anomaly,omitempty"` // the kind of that checker's first anomaly
	Site    string `json:"site,omitempty"`    // of that anomaly, see [harness.Anomaly]
	// In a simulation: that anomaly's sentences and table.
	Violation *harness.Anomaly `json:"violation,omitempty"`

	// The other fields are for a run on real nodes, see [SummarizeRealRun].
	Repeat     string   `json:"repeat,omitempty"`
	Run        string   `json:"run,omitempty"`   // see Example
	Tried      []string `json:"tried,omitempty"` // names of the coverage rows, see Row
	Operations int      `json:"operations,omitempty"`
	Faults     int      `json:"faults,omitempty"`
	// ShortFaults is the part of Faults that lasted less than [ShortFaultTime].
	ShortFaults int `json:"short_faults,omitempty"`

	Claims []harness.ClaimResult `json:"claims,omitempty"`
	Logged []harness.LoggedEvent `json:"logged,omitempty"`
	Points Points                `json:"points,omitzero"`
	Limits []string              `json:"limits,omitempty"` // see Tally
	Record Record                `json:"record,omitzero"`

	// The failures of an invalid run. A group without a name stands for an undecided result.
	Failures   []Group `json:"failures,omitempty"`
	Known      bool    `json:"known,omitempty"` // all named failures are in Plan.Known
	EndedEarly bool    `json:"cut,omitempty"`   // the hunt ended the run before it had a verdict

	// The time that the hunt had used when the run ended. Runs overlap, so this is not the sum of
	// the durations of the runs so far.
	After time.Duration `json:"after,omitempty"`
}

// countsAsValid reports whether a search counts the run as valid. A simulated run that only lacks
// coverage counts as valid: such runs are short, so their required events are checked over all
// seeds together. A run on real nodes, recognized by its Tried rows, keeps the verdict that its own
// report shows.
func (s RunSummary) countsAsValid() bool {
	return s.Verdict == harness.Valid || s.LacksCoverage && len(s.Tried) == 0
}

// Summarize summarizes a run. lines is the length of its history.
func Summarize(res harness.Result, lines int) RunSummary {
	s := RunSummary{
		Verdict: res.Verdict, Control: res.Plan.ExpectsViolation(), Reasons: res.Reasons, Lines: lines,
		LacksCoverage: res.Thin,
	}

	for _, e := range res.Events {
		if name := res.Plan.Workload + ": " + e.Name; e.Count > 0 {
			s.Seen = append(s.Seen, name)
		} else {
			s.Missing = append(s.Missing, name)
		}
	}

	for _, r := range res.Faults { // treat "the fault had an effect" as another required event
		name, list := r.Fault.Kind+" "+r.Fault.Name+" had an effect", &s.Seen
		if r.Evidence.Missed {
			list = &s.Missing
		}
		if !slices.Contains(*list, name) {
			*list = append(*list, name)
		}
	}

	if n := len(res.Phases); n > 0 {
		s.Virtual = res.Phases[n-1].End
	}

	for _, c := range res.Findings {
		if c.Verdict == harness.Invalid && len(c.Anomalies) > 0 {
			s.Checker, s.Anomaly, s.Site = label.OwnChecker(c), c.Anomalies[0].Kind, c.Anomalies[0].Site
			// A search writes no report, so quote the anomaly here.
			s.Violation = abridgeAnomaly(c.Anomalies[0])
			if story := c.Anomalies[0].Story; len(story) > 0 {
				s.Reasons = append(slices.Clone(s.Reasons), "for example: "+story[0])
			}
			break
		}
	}
	return s
}

// decodeSummary decodes what a worker reported about a seed.
func decodeSummary(o seeds.Outcome) RunSummary {
	var s RunSummary
	if err := json.Unmarshal(o.Report.Data, &s); err != nil {
		return RunSummary{Verdict: harness.Unknown, Reasons: []string{err.Error()}}
	}
	return s
}
