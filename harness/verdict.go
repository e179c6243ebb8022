package harness

import (
	"context"
	"time"
)

// A Verdict is the result of a run or a check. Unknown never counts as a pass.
type Verdict string

// Verdicts.
const (
	Valid   Verdict = "valid"
	Invalid Verdict = "invalid"
	Unknown Verdict = "unknown"
)

// Worst returns the worst verdict: invalid is worse than unknown, and unknown is worse than valid.
// Without arguments the result is unknown.
func Worst(vs ...Verdict) Verdict {
	worst, rank := Unknown, -1
	order := map[Verdict]int{Valid: 0, Unknown: 1, Invalid: 2}
	for _, v := range vs {
		if r, ok := order[v]; ok && r > rank {
			worst, rank = v, r
		} else if !ok && rank < 1 {
			worst, rank = Unknown, 1
		}
	}
	return worst
}

// A Checker checks a history. It must not modify the history, and is safe for concurrent use. The
// same history gives the same finding, unless the context ends first: then the finding is Unknown.
type Checker interface {
	Name() string
	Check(ctx context.Context, h []Op) Finding
}

// A PlanAware checker also needs the plan of the run, for example the quorums that requests asked
// for.
type PlanAware interface {
	// WithPlan returns a checker for runs of this plan. The receiver does not change.
	WithPlan(p Plan) Checker
}

// A Finding is one checker's result.
type Finding struct {
	Checker string `json:"checker"`
	// In a run of several workloads, the one whose keys were checked. Checker then begins with this
	// name and a space. Empty in other runs, and for a checker of the whole run.
	Workload string  `json:"workload,omitempty"`
	Verdict  Verdict `json:"verdict"`
	// one sentence, also if valid: what was checked, and how much
	Summary string `json:"summary"`
	// why the verdict is unknown; optional
	Doubt DoubtKind `json:"doubt,omitempty"`
	// A valid finding has passed unless it had nothing to check, or found a violation of something
	// that the store does not guarantee.
	Unchecked   bool `json:"unchecked,omitempty"`
	Unsatisfied bool `json:"unsatisfied,omitempty"`
	// The number of cases, such as reads or keys, that could have violated the guarantee.
	// The finding's claim has held only if there was such a case.
	Checked int `json:"checked,omitempty"`
	// The cases that could not, as in [ClaimResult]. It is not used if Claims is set.
	Exempt map[string]int `json:"-"`
	// The finding only describes the run, and checks nothing that the store guarantees.
	Informational bool `json:"informational,omitempty"`
	// the properties of the store's consistency model that the checker verifies
	Properties []string `json:"properties,omitempty"`
	// The claims that the checker decides, for [Result.Claims]. It need not set their Workload and
	// Checker. Nil stands for one claim with the finding's own result, and empty for none.
	Claims []ClaimResult `json:"-"`
	// what the user should know, although it does not change the verdict
	Warnings []string `json:"warnings,omitempty"`
	Leads    []Lead   `json:"leads,omitempty"`
	// worst first, and only a few of each kind
	Anomalies []Anomaly          `json:"anomalies,omitempty"`
	Counts    map[string]int     `json:"counts,omitempty"` // anomalies found, by kind
	Figures   map[string]float64 `json:"figures,omitempty"`
	Picture   []byte             `json:"-"` // an HTML page, if the checker draws one
	// Presumed is the invalid finding that results if all doubtful answers mean what the client has
	// guessed. It is set only if some of its violations depend on that; see [AnswerDoubt].
	Presumed *Finding `json:"presumed,omitempty"`
}

// An Anomaly is one violation of a guarantee, with a small piece of evidence.
type Anomaly struct {
	// "lost-write", "divergent", "false-sibling", "not-linearizable", ...
	Kind    string   `json:"kind"`
	Key     string   `json:"key"`
	Element string   `json:"element,omitempty"` // the value or element that it is about
	Story   []string `json:"story"`             // what happened, in sentences
	Ops     []int    `json:"ops"`               // indices of the operations that show it
	// Of a finding that covers several workloads or crash sites: for how many violations this example
	// stands, all in its own workload and at its own site. 0 stands for 1.
	Count int `json:"count,omitempty"`
	// indices of a small subset of operations in which the checker still finds the anomaly; empty
	// if none was found
	Core []int `json:"core,omitempty"`
	// ids of the faults that were active during one of Ops, or between a write and its loss; nil if
	// the run had none, or if that is not known
	Faults []string `json:"faults,omitzero"`
	// ids of the likeliest causes: Faults, and those from which the store may have been recovering
	Near []string `json:"near,omitempty"`
	// ids of the faults that cannot be the cause, because they began after the anomaly was proved
	Later []string `json:"later,omitempty"`
	// the probable cause, if the history shows more than the times of faults: "clock-skew" or
	// "other-key"
	Cause string `json:"cause,omitempty"`
	// of an invariant violation: the invariant's name, and when a monitor saw it, if one did
	Invariant string        `json:"invariant,omitempty"`
	At        time.Duration `json:"at,omitempty"`
	// of a crash: the place in the store's code, or what else tells it from other crashes
	Site string `json:"site,omitempty"`
	// less exact sites that also name it, such as its site in earlier releases; or such kinds, if it
	// has no site
	Aliases []string `json:"aliases,omitempty"`
	// of a failure to recover: no node had exited for good, so a crash does not explain it
	AllRunning bool `json:"all_running,omitempty"`
	// of the first example of a kind: further violations of that kind, with only their Key, Element
	// and Ops. They show what the violations share, and are not stored.
	Further []Anomaly `json:"-"`
	// of the first example of a kind that causes another, or is caused by one: a violation for each
	// key that has this kind. They decide Duplicate, and are not stored.
	ByKey []Anomaly `json:"-"`
	// Its key also has a violation that causes this kind, although perhaps not among the examples.
	Duplicate bool `json:"duplicate,omitempty"`
	// the transactions that must each precede the next, if the anomaly is such a cycle
	Cycle []Dependency `json:"cycle,omitempty"`
	// the store's own answers to Ops, in a line for each form
	Answers []string `json:"answers,omitempty"`
	// nil if the anomaly has neither requests nor faults, and in runs of earlier releases
	Table *EvidenceTable `json:"table,omitempty"`
	// if the anomaly is only presumed: the answers on which it depends and what to do, in lines
	Question []string `json:"question,omitempty"`
}

// An Event is something that must occur in a run, or its verdict is unknown. This keeps a run from
// passing when no fault had any effect.
type Event struct {
	Name  string            // "a write was hinted"
	Count func(h []Op) int  // how often it happened
	Needs func(n Plan) bool // whether it can happen in this plan; nil: always
	// PerKey allows Count to get a long history in batches of keys, each with the lines of the
	// faults. The results are then added up.
	PerKey bool
	// Workload is set in a run of several workloads, to the one that requires the event.
	Workload string
}
