package harness

import (
	"slices"
	"time"
)

// A Result is everything that is known about a finished run. verdict.json holds it.
type Result struct {
	Plan    Plan    `json:"plan"`
	Verdict Verdict `json:"verdict"`
	// why the verdict is so, in sentences; the first is the headline
	Reasons  []string      `json:"reasons"`
	Trouble  string        `json:"trouble,omitempty"` // why the run did not finish normally
	Findings []Finding     `json:"findings"`
	Faults   []FaultRecord `json:"faults"`
	Events   []EventRecord `json:"events"`
	Logged   []LoggedEvent `json:"logged,omitempty"`
	Missing  []string      `json:"missing,omitempty"` // required events that did not happen
	Claims   []ClaimResult `json:"claims,omitempty"`  // empty in runs of earlier releases
	// the verdict is unknown only because required events are missing, claims were not checked,
	// faults had nothing to affect, or the load was ended early
	Thin    bool          `json:"thin,omitempty"`
	Stats   Stats         `json:"stats"`
	Latency Latency       `json:"latency,omitzero"`
	Started time.Time     `json:"started"`
	Phases  []PhaseRecord `json:"phases"`
	Dir     string        `json:"-"` // results folder
	// of a run with an invalid or undecided checker: what else would make it unknown, apart from
	// what Thin stands for
	Doubts []string `json:"doubts,omitempty"`
	// Every reason why the run cannot be valid, apart from violations; the likeliest cause is first.
	// Verdict, Reasons, Thin and Doubts derive from this list and from the findings.
	AllDoubts []Doubt `json:"all_doubts,omitempty"`
	// functions, such as cas, that clients called without any success; the verdict does not cover them
	NeverSucceeded []string `json:"never_succeeded,omitempty"`
	// no node returned a value that was written through another, so the set-up may be wrong
	Unconnected bool `json:"unconnected,omitempty"`
	// preliminary findings of a run that has not finished; not a verdict
	SoFar string `json:"so_far,omitempty"`
}

// Found reports whether a control run found the violation that it was expected to find, and no other.
func (r Result) Found() bool {
	return r.Verdict == Invalid && r.Plan.ExpectsViolation() && !slices.ContainsFunc(r.Findings, r.isUnexpected)
}

// isUnexpected reports whether a finding is a violation that the plan does not list as expected.
func (r Result) isUnexpected(f Finding) bool {
	if f.Verdict != Invalid || len(r.Plan.Expected) == 0 {
		return false
	}
	return len(f.Anomalies) == 0 ||
		slices.ContainsFunc(f.Anomalies, func(a Anomaly) bool { return !slices.Contains(r.Plan.Expected, a.Kind) })
}

// Word returns the verdict for display. If [Result.Found] is true, that is "expected failure".
func (r Result) Word() string {
	if r.Found() {
		return r.Plan.VerdictText(r.Verdict)
	}
	return string(r.Verdict)
}

// A FaultRecord is a fault with its evidence.
type FaultRecord struct {
	Fault    Fault    `json:"fault"`
	Evidence Evidence `json:"evidence"`
	Ops      int      `json:"ops"` // operations that were under way during the fault
}

// An EventRecord says how often a required event happened.
type EventRecord struct {
	Name     string `json:"name"`
	Count    int    `json:"count"`
	Workload string `json:"workload,omitempty"` // see [Event]
}

// A PhaseRecord says when a phase began and ended, since the beginning of the load.
type PhaseRecord struct {
	Phase Phase         `json:"phase"`
	Start time.Duration `json:"start"`
	End   time.Duration `json:"end"`
}

// Stats count the completed operations of clients.
type Stats struct {
	OK   int `json:"ok"`
	Fail int `json:"fail"`
	Info int `json:"info"`
}

// Latency holds latency percentiles of acknowledged client operations. It is zero if there were
// none, or if the run was recorded before this field existed.
type Latency struct {
	P50  time.Duration `json:"p50"`
	P99  time.Duration `json:"p99"`
	P999 time.Duration `json:"p999"`
}
