package interrupt

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

// A Control ends one run early. It is safe for concurrent use.
type Control struct {
	load          context.Context
	endLoad, stop context.CancelCauseFunc
	loadBegan     atomic.Bool
}

type controlKey struct{}

// ForRun returns the context for a run. If a first signal ends the parent, see [OnSignals], that
// ends only the load. Any other end of the parent stops the run. Call [Control.Stop] after the run.
func ForRun(parent context.Context) (context.Context, *Control) {
	ctx, stop := context.WithCancelCause(context.WithoutCancel(parent))
	c := &Control{stop: stop}
	c.load, c.endLoad = context.WithCancelCause(ctx)

	// follow calls end once other has ended, unless the run ends first.
	follow := func(other context.Context, end func(cause error)) {
		release := context.AfterFunc(other, func() { end(context.Cause(other)) })
		context.AfterFunc(ctx, func() { release() })
	}

	follow(parent, func(cause error) {
		if errors.Is(cause, ErrSignal) {
			c.EndLoad(cause)
		} else {
			c.Stop(cause)
		}
	})
	if final, ok := parent.Value(finalKey{}).(context.Context); ok {
		follow(final, c.Stop)
	}
	if parent.Err() != nil { // the run must not begin before the calls above have been made
		c.Stop(context.Cause(parent))
	}
	return context.WithValue(ctx, controlKey{}, c), c
}

// EndLoad ends the load. A run whose load has not begun has nothing to check, and is stopped.
func (c *Control) EndLoad(cause error) {
	c.endLoad(cause)
	if !c.loadBegan.Load() {
		c.Stop(cause)
	}
}

// Stop ends the context of the run.
func (c *Control) Stop(cause error) { c.stop(cause) }

// BeginLoad notes that the load of a run begins, and returns a context that ends when the load
// should end. It returns ctx itself if that does not come from [ForRun].
func BeginLoad(ctx context.Context) context.Context {
	c, ok := ctx.Value(controlKey{}).(*Control)
	if !ok {
		return ctx
	}

	c.loadBegan.Store(true)
	return c.load
}

// The value of finalKey is a context that outlasts the first signal. Its end stops all runs.
type finalKey struct{}

// ErrDeadline is the cause with which a context from [WithDeadline] ends.
var ErrDeadline = errors.New("the time of --deadline was over")

// WithDeadline is like [context.WithDeadline], but the deadline also stops the runs that go on
// after a first signal.
func WithDeadline(parent context.Context, deadline time.Time) (context.Context, context.CancelFunc) {
	final, ok := parent.Value(finalKey{}).(context.Context)
	if !ok {
		final = parent
	}

	final, cancelFinal := context.WithDeadlineCause(final, deadline, ErrDeadline)
	ctx, cancel := context.WithDeadlineCause(context.WithValue(parent, finalKey{}, final), deadline, ErrDeadline)
	return ctx, func() { cancel(); cancelFinal() }
}
