package store

// A HealthReporter is a node's storage that can tell whether it accepts writes.
type HealthReporter interface {
	// Healthy returns why writes are rejected, or nil.
	Healthy() error
}
