package apiclient

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/target/client/login"
	"cartwheel/internal/storeerror"
)

// An outcome is what the description and its defaults make of an answer.
type outcome int

const (
	outcomeError outcome = iota
	outcomeAcknowledged
	outcomeValues     // of a read; also tombstones
	outcomeMissing    // the key has no value
	outcomeListed     // of scan or owners; also an empty list
	outcomeUnexpected // an error that suggests a wrong request, such as a redirect
	outcomeUnreadable
)

// An exchange is a request, its answer, and the meaning of that answer.
type exchange struct {
	function *function
	request  string // for the user
	answer   *answer

	outcome outcome
	reading harness.Reading
	names   []string // of scan or owners, before any is dropped
	err     error
}

// interpret sets the outcome and the error, and the reading of a get. acknowledgements are the usual
// ones of the exchange's function.
func (e *exchange) interpret(acknowledgements usualAnswers) {
	f, a := e.function, e.answer
	e.outcome, e.err = f.classify(a)

	// An error beside a sign of success may be only a warning, and taking it for a failure would hide
	// the loss of that write.
	if field := f.defaultErrorField(a); field != "" && e.outcome == outcomeAcknowledged &&
		!f.ok.holdFor(a, a.meaning != statusSuccess) && !e.hasSignOfSuccess(acknowledgements) {
		e.outcome = outcomeError
		e.err = fmt.Errorf("%v (by the default of api.%s.failed for the field %s)", a, f.name, field)
	}
	if !isRead(f.name) || e.outcome == outcomeUnreadable {
		return
	}

	notFound := f.isNotFound(a, e.err != nil)
	if e.err != nil && !notFound {
		return
	}

	switch e.reading, e.err = f.reading(a, notFound); {
	case e.err != nil:
		e.outcome, e.reading = outcomeUnreadable, harness.Reading{}
	case len(e.reading.Siblings) == 0:
		e.outcome = outcomeMissing
	default:
		e.outcome = outcomeValues
	}
}

func mismatchf(format string, args ...any) error {
	return storeerror.MarkMismatch(fmt.Errorf(format, args...))
}

// classify tells a success from an error by the status and the stated conditions.
func (f *function) classify(a *answer) (outcome, error) {
	hasErrorStatus := a.meaning != statusSuccess

	switch {
	case a.decodeErr != nil && a.meaning != statusError && !f.namesAsFailure(a):
		return outcomeUnreadable, mismatchf("%w: %v", a.decodeErr, a)
	case f.rejected.holdFor(a, hasErrorStatus):
		return outcomeError, harness.NotDone(errors.New(a.String()))
	case f.ok.holdFor(a, hasErrorStatus):
		return outcomeAcknowledged, nil
	case a.meaning == statusError, f.namesAsFailure(a), !hasErrorStatus && f.failed.holdFor(a, false):
		return outcomeError, errors.New(a.String())
	case a.meaning == statusLoginRefused:
		return outcomeError, harness.NotDone(login.MarkRefused(errors.New(a.String())))
	case a.meaning == statusForbidden: // one replica may have refused a write that others have taken
		return outcomeError, login.MarkRefused(errors.New(a.String()))
	case a.status == "300":
		return outcomeUnreadable, mismatchf("if this answer has siblings, add ok: 300 to api.%s: %v", f.name, a)
	case a.meaning == statusRedirect:
		return outcomeUnexpected, mismatchf("%v: %w", a, storeerror.ErrRedirect)
	case hasErrorStatus:
		return outcomeUnexpected, mismatchf("%v", a)
	}
	return outcomeAcknowledged, nil
}

var (
	errorFieldPattern   = regexp.MustCompile(`(?i)^err(or)?(_?(message|msg))?$`)
	successFieldPattern = regexp.MustCompile(`(?i)^(ok|success)$`)
	noErrorPattern      = regexp.MustCompile(`(?i)^(err(or)?_?)?(ok|none|success|<?nil>?|no.?error)$`)
)

// defaultErrorField returns the field by which an answer reports an error, or says that it is no
// success, or "". It ignores the fields whose meaning the description states.
func (f *function) defaultErrorField(a *answer) string {
	if f.value != nil && f.value.startsWith(bodyStep) {
		return "" // the fields belong to the stored value
	}
	if f.failed != nil && (len(f.failed) == 0 || f.notFound.holdFor(a, false)) {
		return ""
	}

	for _, name := range a.fieldNames() {
		isError := errorFieldPattern.MatchString(name)
		isSuccess := successFieldPattern.MatchString(name)
		if !isError && !isSuccess || f.failed.mention(name) {
			continue
		}

		v := a.operandAt(newPath(name))
		if isError && !v.isEmpty && !noErrorPattern.MatchString(v.text) && !hasOnlyEmptyFields(v.text) ||
			isSuccess && v.text == "false" && !f.meansNotFoundIfEmpty(name) {
			return name
		}
	}
	return ""
}

// hasSignOfSuccess reports whether the answer to a write has a flag of success, passes a test of failed
// with a value of its own, or has the signs by which a usual answer acknowledges a write.
func (e *exchange) hasSignOfSuccess(usual usualAnswers) bool {
	f, a := e.function, e.answer
	if !isWrite(f.name) {
		return false
	}

	isTrueFlag := func(name string) bool {
		return successFieldPattern.MatchString(name) && a.operandAt(newPath(name)).text == "true"
	}
	hasStatedSign := func(c comparison) bool {
		return c.path.isField() && !c.holdsFor(a) && (c.negated || c.wantsEmpty())
	}
	return slices.ContainsFunc(a.fieldNames(), isTrueFlag) ||
		slices.ContainsFunc(slices.Concat(f.failed...), hasStatedSign) || usual.sharesSignsWith(e)
}

// hasOnlyEmptyFields reports whether a text is an object such as {"code":0,"message":""}, which some
// stores send as the error of a success.
func hasOnlyEmptyFields(text string) bool {
	value, _ := decodeJSON([]byte(text))
	fields, _ := value.(map[string]any)
	return len(fields) > 0 && !slices.ContainsFunc(slices.Collect(maps.Values(fields)), func(field any) bool {
		return !isEmpty(textOf(field)) && !noErrorPattern.MatchString(textOf(field))
	})
}

// meansNotFoundIfEmpty reports whether not-found has a condition such as {success: false}.
func (f *function) meansNotFoundIfEmpty(field string) bool {
	for _, c := range f.notFound {
		if len(c) == 1 && c[0].path.startsWith(field) {
			return true
		}
	}
	return false
}

// isNotFound reports whether the answer to a read says that the key has no value.
func (f *function) isNotFound(a *answer, isError bool) bool {
	byStatus := a.meaning == statusNotFound && !f.notFound.mention(statusStep) && !f.namesAsFailure(a)
	return byStatus || f.notFound.holdFor(a, isError) || f.ambiguous.holdFor(a, isError)
}

// namesAsFailure reports whether failed has the very error of an answer, such as "no quorum". A
// condition for any error does not count, because the answer for a missing key may have one too.
func (f *function) namesAsFailure(a *answer) bool {
	isExact := func(c comparison) bool { return c.want != anyValue && !c.negated }
	return slices.ContainsFunc(f.failed, func(c condition) bool {
		return slices.ContainsFunc(c, isExact) && c.holdsFor(a, true)
	})
}
