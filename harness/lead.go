package harness

import "time"

// A Lead is something that a checker has noted but must allow. It does not change the verdict. A
// hunt follows it up with the trial that would turn it into a violation.
type Lead struct {
	Kind string `json:"kind"`
	Text string `json:"text"`
	// what tells it from other leads of its kind, such as the place of an error; optional
	Site string        `json:"site,omitempty"`
	At   time.Duration `json:"at,omitempty"` // since the load began; 0 if it is not known
}

// Kinds of leads.
const (
	LeadShortOutage    = "short-outage"    // an outage that may have been a slow failover
	LeadSlowRecovery   = "slow-recovery"   // a restart took much longer than the others
	LeadLoggedError    = "logged-error"    // a node logged an exception, and went on
	LeadRecurringError = "recurring-error" // an error that began with the faults has not stopped after them
)
