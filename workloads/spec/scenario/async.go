package scenario

import (
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	"github.com/onsi/gomega/types"

	"cartwheel/harness/runner/monitor"
	"cartwheel/internal/ctxtime"
)

// An asyncAssertion is what Eventually and Consistently return in a script. The methods of Gomega's
// own change their receiver.
type asyncAssertion struct {
	*expectation
	inner types.AsyncAssertion
	ctx   context.Context // nil: none was given
}

func newAsyncAssertion(
	e *expectation, create func(*gomega.WithT, any, ...any) types.AsyncAssertion, first any, rest []any,
) types.AsyncAssertion {
	a := &asyncAssertion{expectation: e}
	args := slices.Concat([]any{first}, rest)
	for i, arg := range args {
		if ctx, ok := arg.(context.Context); ok && len(args) > 1 {
			a.ctx = ctx
		} else if f := reflect.ValueOf(arg); f.Kind() == reflect.Func {
			args[i] = a.observe(f)
		}
	}

	e.isUnchecked.Store(true)
	a.inner = create(&e.own, args[0], args[1:]...)
	return a
}

// observe returns a function like f, which notes each attempt. If f takes a Gomega, it gets ours.
func (a *asyncAssertion) observe(f reflect.Value) any {
	return reflect.MakeFunc(f.Type(), func(args []reflect.Value) []reflect.Value {
		a.isUnchecked.Store(false)
		a.beginAttempt()

		if len(args) > 0 && f.Type().In(0) == reflect.TypeFor[gomega.Gomega]() {
			if g, ok := reflect.TypeAssert[*gomega.WithT](args[0]); ok {
				inner := a.gomega
				inner.WithT, inner.enclosing = g, a.expectation
				args[0] = reflect.ValueOf(inner)
			}
		}
		if f.Type().IsVariadic() {
			return f.CallSlice(args)
		}
		return f.Call(args)
	}).Interface()
}

// contextPollInterval is how late a simulation may notice the end of a context.
const contextPollInterval = 10 * time.Millisecond

// applyContext hands the context to Gomega, and returns a function to call after the wait.
func (a *asyncAssertion) applyContext() (release func()) {
	if a.ctx == nil {
		return func() {}
	}

	// A deadline replaces the default timeout. One from before a simulation is in real time, decades
	// away, so the time that it had left at the start counts instead.
	deadline, hasDeadline := a.ctx.Deadline()
	if began := a.gomega.began; hasDeadline && monitor.IsTimeVirtual() && deadline.After(began) {
		a.own.SetDefaultEventuallyTimeout(deadline.Sub(began).Round(time.Second))
	} else if hasDeadline {
		a.own.DisableDefaultTimeoutsWhenUsingContext()
	}

	ctx, release := a.ctx, func() {}
	if monitor.IsTimeVirtual() {
		ctx, release = ctxtime.Follow(context.WithoutCancel(ctx), ctx, contextPollInterval)
	}
	if spec, ok := a.ctx.(ginkgo.SpecContext); ok { // the polled function may ask for that type
		ctx = specContext{ctx, spec}
	}
	a.inner.WithContext(ctx)
	return release
}

func (a *asyncAssertion) Should(m types.GomegaMatcher, description ...any) bool {
	defer a.applyContext()()
	return a.check(a.inner.Should, m, description)
}

func (a *asyncAssertion) ShouldNot(m types.GomegaMatcher, description ...any) bool {
	defer a.applyContext()()
	return a.check(a.inner.ShouldNot, m, description)
}

func (a *asyncAssertion) To(m types.GomegaMatcher, text ...any) bool { return a.Should(m, text...) }
func (a *asyncAssertion) ToNot(m types.GomegaMatcher, text ...any) bool {
	return a.ShouldNot(m, text...)
}

func (a *asyncAssertion) NotTo(m types.GomegaMatcher, text ...any) bool {
	return a.ShouldNot(m, text...)
}

func (a *asyncAssertion) WithOffset(offset int) types.AsyncAssertion {
	a.offset = offset
	return a
}

func (a *asyncAssertion) WithContext(ctx context.Context) types.AsyncAssertion {
	a.ctx = ctx
	return a
}

func (a *asyncAssertion) Within(timeout time.Duration) types.AsyncAssertion {
	return a.WithTimeout(timeout)
}

func (a *asyncAssertion) WithTimeout(timeout time.Duration) types.AsyncAssertion {
	a.inner.WithTimeout(timeout)
	return a
}

func (a *asyncAssertion) ProbeEvery(interval time.Duration) types.AsyncAssertion {
	return a.WithPolling(interval)
}

func (a *asyncAssertion) WithPolling(interval time.Duration) types.AsyncAssertion {
	a.inner.WithPolling(interval)
	return a
}

func (a *asyncAssertion) WithArguments(args ...any) types.AsyncAssertion {
	a.inner.WithArguments(args...)
	return a
}

func (a *asyncAssertion) MustPassRepeatedly(count int) types.AsyncAssertion {
	a.inner.MustPassRepeatedly(count)
	return a
}
