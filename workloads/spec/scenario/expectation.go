package scenario

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/onsi/gomega"
	"github.com/onsi/gomega/matchers"
	"github.com/onsi/gomega/types"

	"cartwheel/harness/scenario"
)

// An expectation is one call of Expect, Eventually or Consistently.
type expectation struct {
	gomega scriptGomega
	own    gomega.WithT // a copy whose failures come to this expectation
	offset int

	// Gomega has not looked at any value yet, so it can only have refused the arguments.
	isUnchecked atomic.Bool
	// The matcher has returned an error for the latest value, instead of a result.
	hasMatcherError atomic.Bool

	lastAttempt time.Time
}

func newExpectation(g scriptGomega, offset int) *expectation {
	e := &expectation{gomega: g, own: *g.WithT, offset: offset}
	e.own.Fail = e.fail
	return e
}

func (e *expectation) fail(message string, _ ...int) {
	isMisused := e.isUnchecked.Load() || e.hasMatcherError.Load()
	if enclosing := e.gomega.enclosing; enclosing != nil {
		enclosing.hasMatcherError.Store(isMisused) // the next attempt may succeed
	} else if isMisused {
		e.gomega.session.Refusef("Gomega cannot check this expectation\n%s", message)
	}
	e.gomega.Fail(message, scenario.FramesToScript()+e.offset)
}

// beginAttempt precedes each attempt of Eventually or Consistently. Virtual time passes only while
// a script waits, so attempts without a pause would never reach their timeout.
func (e *expectation) beginAttempt() {
	if time.Now().Equal(e.lastAttempt) {
		time.Sleep(time.Millisecond)
	}
	e.lastAttempt = time.Now()
	e.hasMatcherError.Store(false)
}

// check calls Should or ShouldNot.
func (e *expectation) check(
	should func(types.GomegaMatcher, ...any) bool, m types.GomegaMatcher, description []any,
) bool {
	isMet := should(observedMatcher{m, e}, description...)
	if isMet {
		e.gomega.session.NoteMet()
	}
	return isMet
}

// An observedMatcher tells an expectation about the errors of a matcher.
type observedMatcher struct {
	types.GomegaMatcher
	expectation *expectation
}

func (m observedMatcher) Match(actual any) (bool, error) {
	m.expectation.isUnchecked.Store(false)
	matches, err := m.GomegaMatcher.Match(actual)

	// These errors are results: StopTrying and TryAgainAfter, and that of MatchError for a success.
	_, isSignal := errors.AsType[gomega.PollingSignalError](err)
	_, wantsError := m.GomegaMatcher.(*matchers.MatchErrorMatcher)
	if err != nil && !isSignal && (!wantsError || actual != nil) {
		m.expectation.hasMatcherError.Store(true)
	}
	return matches, err
}

func (m observedMatcher) MatchMayChangeInTheFuture(actual any) bool {
	m.expectation.beginAttempt() // Gomega asks this before each match of a plain value
	return types.MatchMayChangeInTheFuture(m.GomegaMatcher, actual)
}

// An assertion is what Expect returns in a script.
type assertion struct {
	*expectation
	inner types.Assertion
}

func (a assertion) Should(m types.GomegaMatcher, description ...any) bool {
	return a.check(a.inner.Should, m, description)
}

func (a assertion) ShouldNot(m types.GomegaMatcher, description ...any) bool {
	return a.check(a.inner.ShouldNot, m, description)
}

func (a assertion) To(m types.GomegaMatcher, text ...any) bool    { return a.Should(m, text...) }
func (a assertion) ToNot(m types.GomegaMatcher, text ...any) bool { return a.ShouldNot(m, text...) }
func (a assertion) NotTo(m types.GomegaMatcher, text ...any) bool { return a.ShouldNot(m, text...) }

func (a assertion) WithOffset(offset int) types.Assertion {
	a.offset = offset
	return a
}

func (a assertion) Error() types.Assertion { return assertion{a.expectation, a.inner.Error()} }
