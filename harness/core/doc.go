// Package core has moved to cartwheel/harness/counterexample.
//
// Deprecated: use cartwheel/harness/counterexample.
package core

import (
	"context"

	"cartwheel/harness"
	"cartwheel/harness/counterexample"
)

// Of is counterexample.Of.
func Of(ctx context.Context, c harness.Checker, h []harness.Op, f harness.Finding,
	a harness.Anomaly,
) []int {
	return counterexample.Of(ctx, c, h, f, a)
}
