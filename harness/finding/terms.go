package finding

// Terms tell a checker which guarantees to enforce. The zero value enforces all of them.
type Terms struct {
	// Promised reports whether an anomaly of this kind violates a guarantee. Other kinds are
	// counted but do not affect the verdict. If it is nil, every anomaly is a violation.
	Promised func(kind string) bool
	// Uncompared is set if nodes run no anti-entropy, so an interrupted write may stay on only
	// some replicas.
	Uncompared bool
	// Collects is set if the store garbage-collects tombstones, so a delete may leave no trace.
	Collects bool
	// Doubles is set if the store may apply an indeterminate write twice.
	Doubles bool
	// ThroughNodes says that final reads are client reads through each node, not reads of a node's
	// own copy. A write then counts as lost only if no node shows it, and a key is reported as
	// lost, stale or divergent, but not as two of them.
	ThroughNodes bool
}

// isViolation reports whether an anomaly of this kind violates a guarantee.
func (t Terms) isViolation(kind string) bool { return t.Promised == nil || t.Promised(kind) }
