package scenario

import (
	"sync/atomic"
	"time"

	"github.com/onsi/gomega"
	"github.com/onsi/gomega/types"

	"cartwheel/harness/scenario"
)

// gomegaInUse is set while a script has replaced the default Gomega.
var gomegaInUse atomic.Bool

// Gomega's own defaults. They are too short for a store, so a script replaces them unless the suite
// has chosen others.
const (
	stockEventuallyTimeout = time.Second
	stockPollingInterval   = 10 * time.Millisecond
)

// replaceDefaultGomega sends the failures of Expect and Eventually to a session. ok is false if
// another script has done so.
func replaceDefaultGomega(s *scenario.Session) (restore func(), ok bool) {
	if !gomegaInUse.CompareAndSwap(false, true) {
		return nil, false
	}

	g := gomega.NewGomega(func(message string, skip ...int) {
		s.Fail(message, 1+append(skip, 0)[0])
	}).(*gomega.WithT)
	if g.DurationBundle.EventuallyTimeout == stockEventuallyTimeout {
		g.SetDefaultEventuallyTimeout(scenario.WaitLimit)
	}
	if g.DurationBundle.EventuallyPollingInterval == stockPollingInterval {
		g.SetDefaultEventuallyPollingInterval(scenario.PollInterval)
	}
	g.EnforceDefaultTimeoutsWhenUsingContexts()

	usual := gomega.Default
	gomega.Default = scriptGomega{WithT: g, session: s, began: time.Now()}
	return func() {
		gomega.Default = usual
		gomegaInUse.Store(false)
	}, true
}

// A scriptGomega makes assertions that know whether they were misused, and whose contexts work in
// virtual time.
type scriptGomega struct {
	*gomega.WithT
	session *scenario.Session
	began   time.Time // in real time
	// the Eventually or Consistently that has passed this Gomega to its function, if any
	enclosing *expectation
}

// Inner lets the functions of package gomega reach the Gomega that they configure.
func (g scriptGomega) Inner() gomega.Gomega { return g.WithT }

func (g scriptGomega) Ω(actual any, extra ...any) types.Assertion { return g.Expect(actual, extra...) }

func (g scriptGomega) Expect(actual any, extra ...any) types.Assertion {
	return g.ExpectWithOffset(0, actual, extra...)
}

func (g scriptGomega) ExpectWithOffset(offset int, actual any, extra ...any) types.Assertion {
	e := newExpectation(g, offset)
	return assertion{e, e.own.Expect(actual, extra...)}
}

func (g scriptGomega) Eventually(actual any, args ...any) types.AsyncAssertion {
	return g.EventuallyWithOffset(0, actual, args...)
}

func (g scriptGomega) EventuallyWithOffset(offset int, actual any, args ...any) types.AsyncAssertion {
	return newAsyncAssertion(newExpectation(g, offset), (*gomega.WithT).Eventually, actual, args)
}

func (g scriptGomega) Consistently(actual any, args ...any) types.AsyncAssertion {
	return g.ConsistentlyWithOffset(0, actual, args...)
}

func (g scriptGomega) ConsistentlyWithOffset(offset int, actual any, args ...any) types.AsyncAssertion {
	return newAsyncAssertion(newExpectation(g, offset), (*gomega.WithT).Consistently, actual, args)
}
