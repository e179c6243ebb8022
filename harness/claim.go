package harness

// A ClaimOutcome says what a run found out about a claim.
type ClaimOutcome string

// The outcomes of a claim.
const (
	ClaimHeld       ClaimOutcome = "held"
	ClaimViolated   ClaimOutcome = "violated"
	ClaimNotChecked ClaimOutcome = "not checked"
	// ClaimNotClaimed is for a part of the consistency model that the store has excluded.
	ClaimNotClaimed ClaimOutcome = "not claimed"
)

// A ClaimResult is the result of one thing that the store claims or the user asked for, such as a
// property of the consistency model, the write quorum or a form of key. A run is valid only if each
// of its claims has held or is unexercised.
type ClaimResult struct {
	// The same in all runs of one store and settings: "no lost writes", "W = 2", "expiry".
	Name     string       `json:"name"`
	Workload string       `json:"workload,omitempty"` // empty: it is about the whole run
	Checker  string       `json:"checker,omitempty"`  // as in [Finding]
	Outcome  ClaimOutcome `json:"outcome"`
	// If it held, the evidence. If it was violated, how. Otherwise why it was not checked, and what
	// to do about that.
	Detail string `json:"detail"`
	// The cases that could have violated the claim. A claim holds only if there was such a case.
	Checked int `json:"checked,omitempty"`
	// The cases that could not, by the id of their exemption; see docs/reference/CHECKS.md.
	Exempt map[string]int `json:"exempt,omitempty"`
	// It was not checked because of something that may be a violation, or that has not worked. That
	// makes the run unknown even if the claim is optional.
	Undecided bool `json:"-"`
	// It was not checked because the run's own workload, faults or length do not exercise it, as
	// with availability in a run without faults. That does not affect the verdict.
	Unexercised bool `json:"unexercised,omitempty"`
	// For a form of unusual keys or values: whether the store took it before the
	// load. Nil for other claims, and if that is not known.
	FormAccepted *bool `json:"form_accepted,omitempty"`
}

// Missed reports whether the run should have checked the claim, and has not.
func (c ClaimResult) Missed() bool { return c.Outcome == ClaimNotChecked && !c.Unexercised }
