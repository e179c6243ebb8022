package finding

import "time"

// Terms tell a checker which guarantees to enforce. The zero value enforces all of them.
type Terms struct {
	// Forbids reports whether an anomaly of this kind violates a guarantee. Other kinds are
	// counted but do not affect the verdict. If it is nil, every anomaly is a violation.
	Forbids func(kind string) bool
	// NoAntiEntropy is set if nodes run no anti-entropy, so an interrupted write may stay on only
	// some replicas.
	NoAntiEntropy bool
	// CollectsTombstones is set if the store garbage-collects tombstones, so a delete may leave no
	// trace.
	CollectsTombstones bool
	// MayApplyTwice is set if the store may apply an indeterminate write twice.
	MayApplyTwice bool
	// Overwrites is set if a put without a context may replace values that its client has not seen.
	Overwrites bool
	// ThroughNodes says that final reads are client reads through each node, not reads of a node's
	// own copy. A write then counts as lost only if no node shows it, and a key is reported as
	// lost, stale or divergent, but not as two of them.
	ThroughNodes bool
	// NeverRepairs is set if replicas may stay different where a fault or an error has disturbed a
	// write. A fault may do that until RecoveryTime after its heal.
	NeverRepairs bool
	RecoveryTime time.Duration
}

// isViolation reports whether an anomaly of this kind violates a guarantee.
func (t Terms) isViolation(kind string) bool { return t.Forbids == nil || t.Forbids(kind) }
