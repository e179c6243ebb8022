package finding

// Terms are what a checker holds a store to. The zero value holds it to everything.
type Terms struct {
	// Promised tells whether an anomaly of this kind breaks a promise. If it does not, it is
	// counted and never judged. Without the function every anomaly breaks one.
	Promised func(kind string) bool
	// Uncompared says that nodes do not compare what they hold: a write that was cut short may stay
	// on some replicas only.
	Uncompared bool
	// Collects says that the store collects tombstones: a delete may leave nothing.
	Collects bool
	// Doubles says that the store may store a write of unknown outcome twice.
	Doubles bool
	// ThroughNodes says that final reads are client reads through each node, not reads of a node's
	// own copy. A write then counts as lost only if no node shows it, and a key is reported as
	// lost, stale or divergent, but not as two of them.
	ThroughNodes bool
}

// breaks reports whether an anomaly of this kind breaks a promise.
func (t Terms) breaks(kind string) bool { return t.Promised == nil || t.Promised(kind) }
