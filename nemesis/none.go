package nemesis

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"cartwheel/harness"
)

// None injects no faults. Runs with it are the baseline for all others.
type None struct{}

// Name returns "none".
func (None) Name() string { return "none" }

// Check accepts every cluster.
func (None) Check(harness.Cluster) error { return nil }

// Plan returns no faults.
func (None) Plan(*rand.Rand, []harness.NodeID, time.Duration) []harness.Fault { return nil }

// Inject returns an error, because None has no faults.
func (None) Inject(
	_ context.Context, _ harness.Cluster, f harness.Fault, _ func() time.Duration,
) (harness.Evidence, error) {
	return harness.Evidence{}, unknownKindError(f)
}

// Heal returns an error, like Inject.
func (None) Heal(
	_ context.Context, _ harness.Cluster, f harness.Fault, _ *harness.Evidence, _ func() time.Duration,
) error {
	return unknownKindError(f)
}

func unknownKindError(f harness.Fault) error {
	return fmt.Errorf("fault %s: no nemesis of this run makes faults of kind %q", f.ID, f.Kind)
}
