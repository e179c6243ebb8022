package storeerror

import (
	"errors"
	"regexp"
)

// mismatchPattern matches what the usual libraries for HTTP, gRPC and JSON report if the server
// speaks another protocol, or lacks the method.
var mismatchPattern = regexp.MustCompile(`(?i)malformed HTTP|BadStatusLine|HTTP/0\.9|http2: frame too large|` +
	`an http1\.x server|unimplemented|unknown (service|method|command)|JSONDecodeError|` +
	`looking for beginning of value|\b(HTTP|status)( error| code)?:? (40[05]|415|422|50[15])\b`)

// ErrRedirect is the mismatch of a node that refers the client to another address.
var ErrRedirect = errors.New("redirects need a client program")

// ErrMayBeMissingKey marks the error of a read of a key that was never written.
var ErrMayBeMissingKey = errors.New("if that is the answer for a missing key")

type mismatchError struct{ error }

func (e mismatchError) Unwrap() error { return e.error }

// MarkMismatch marks an error for [IsMismatch], and keeps its text.
func MarkMismatch(err error) error { return mismatchError{err} }

// IsMismatch reports whether an error says that a node answered, but that the client and the node
// do not understand each other.
func IsMismatch(err error) bool {
	return IsMarkedMismatch(err) || err != nil && mismatchPattern.MatchString(err.Error())
}

// IsMarkedMismatch is [IsMismatch] without any guess from the text.
func IsMarkedMismatch(err error) bool { return errors.As(err, new(mismatchError)) }

type successError struct{ error }

func (e successError) Unwrap() error { return e.error }

// MarkUnreadableSuccess marks the mismatch of an answer that has the status of a success.
func MarkUnreadableSuccess(err error) error { return MarkMismatch(successError{err}) }

// IsUnreadableSuccess reports whether [MarkUnreadableSuccess] has marked an error.
func IsUnreadableSuccess(err error) bool { return errors.As(err, new(successError)) }

type lastingError struct{ error }

func (e lastingError) Unwrap() error { return e.error }

// MarkPermanent marks the error of a node that takes a request, and fails it without a sign that a
// later one would succeed.
func MarkPermanent(err error) error { return lastingError{err} }

// IsMarkedPermanent reports whether [MarkPermanent] has marked an error.
func IsMarkedPermanent(err error) bool { return errors.As(err, new(lastingError)) }

var hangUpPattern = regexp.MustCompile(`(?i)\bEOF\b|reset|broken pipe|closed|hang up|empty reply|server preface`)

// IsHangUp reports whether an error says that a connection ended without a proper answer.
func IsHangUp(text string) bool { return hangUpPattern.MatchString(text) }
