package suite

import (
	"context"
	"time"

	"cartwheel/harness"
)

// Knobs is the earlier name of [Config].
//
// Deprecated: use Config.
type Knobs = Config

// ErrKnobs is the earlier name of [ErrConfig].
//
// Deprecated: use ErrConfig.
var ErrKnobs = ErrConfig

// An OpaqueTest is the value of Config.Test: the test in which everything has its default.
//
// Deprecated: use the other fields of Config.
type OpaqueTest struct{}

// Judge is the earlier name of [CheckStored].
//
// Deprecated: use CheckStored.
func Judge(ctx context.Context, path, workload string, budget time.Duration) (harness.Result, []harness.Op, error) {
	return CheckStored(ctx, path, workload, budget)
}
