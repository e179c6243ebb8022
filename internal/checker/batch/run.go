package batch

import (
	"context"

	"cartwheel/harness"
)

// RunOptions are the options of the runner that involve this package. They travel in a context,
// because the runner's own options are public.
type RunOptions struct {
	Options
	// Report is like the runner's option of that name, but does not need the history to fit into
	// memory; optional.
	Report func(dir string, res harness.Result, h *History) error
}

type runOptionsKey struct{}

// WithRunOptions returns a context for runner.Run or runner.Conclude.
func WithRunOptions(ctx context.Context, o RunOptions) context.Context {
	return context.WithValue(ctx, runOptionsKey{}, o)
}

// RunOptionsFrom returns the options of [WithRunOptions], or the defaults.
func RunOptionsFrom(ctx context.Context) RunOptions {
	o, _ := ctx.Value(runOptionsKey{}).(RunOptions)
	return o
}
