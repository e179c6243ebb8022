package apiclient

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/text/storeerror"
)

const (
	answerBytesMax = 64 << 20 // no workload has values of this size
	quotedBytesMax = 400      // of a request or an answer in a message for the user
)

// An answer is a node's response, in either protocol.
type answer struct {
	key     string // of the request
	status  string // such as 404 or NOT_FOUND
	meaning statusMeaning
	header  http.Header
	body    string // for gRPC: the message as JSON, or the text of the status

	message    any // the decoded body
	hasMessage bool
	hasSchema  bool // all paths are known to be valid, so a field that is missing is only unset
}

// A statusMeaning is what the protocol says about a status.
type statusMeaning int

const (
	statusError statusMeaning = iota
	statusSuccess
	statusNotFound
	statusNotUnderstood // the node lacks the method, or cannot read the request
)

func (a *answer) String() string {
	return shorten("status " + a.status + " " + strings.ReplaceAll(a.body, "\n", " "))
}

// shorten cuts a text between words, because a part of a secret would not be masked.
func shorten(text string) string {
	if len(text) <= quotedBytesMax {
		return strings.TrimSpace(text)
	}
	return text[:max(0, strings.LastIndexAny(text[:quotedBytesMax], " \n\""))] + " ..."
}

func mismatchf(format string, args ...any) error {
	return storeerror.MarkMismatch(fmt.Errorf(format, args...))
}

// failure returns the error that an answer reports, or nil.
func (f *function) failure(a *answer) error {
	hasErrorStatus := a.meaning != statusSuccess
	switch {
	case f.rejected.holdFor(a, hasErrorStatus):
		return harness.NotDone(errors.New(a.String()))
	case f.ok.holdFor(a, hasErrorStatus):
		return nil
	case a.meaning == statusNotUnderstood, a.meaning == statusNotFound && !f.namesAsFailure(a):
		return mismatchf("%v", a)
	case hasErrorStatus, f.failed.holdFor(a, false), f.failed == nil && f.hasUsualErrorField(a):
		return errors.New(a.String())
	}
	return nil
}

var (
	errorFieldPattern   = regexp.MustCompile(`(?i)^err(or)?(_?(message|msg))?$`)
	successFieldPattern = regexp.MustCompile(`(?i)^(ok|success)$`)
)

// hasUsualErrorField reports whether an answer has an error, or says that it is no success. If such
// an answer to a write counted as an acknowledgement, a correct store would seem to lose writes.
func (f *function) hasUsualErrorField(a *answer) bool {
	if f.value != nil && f.value.startsWith(bodyStep) {
		return false // the fields belong to the stored value
	}

	fields, _ := a.message.(map[string]any)
	for name, value := range fields {
		if errorFieldPattern.MatchString(name) && !isEmpty(textOf(value)) ||
			successFieldPattern.MatchString(name) && value == false && !f.meansNotFoundIfEmpty(name) {
			return true
		}
	}
	return false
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
	return byStatus || f.notFound.holdFor(a, isError)
}

// namesAsFailure reports whether failed has the very error of an answer, such as "no quorum". A
// condition for any error does not count, because the answer for a missing key may have one too.
func (f *function) namesAsFailure(a *answer) bool {
	isExact := func(c comparison) bool { return c.want != anyValue && !c.negated }
	return slices.ContainsFunc(f.failed, func(c condition) bool {
		return slices.ContainsFunc(c, isExact) && conditions{c}.holdFor(a, true)
	})
}
