package storeerror

import (
	"errors"
	"strings"

	"cartwheel/harness"
)

// The kinds of the harness's own errors. Stored histories have their values, which must therefore
// stay.
const (
	// NoClient is a request that never reached the store, because its client program did not start.
	NoClient harness.ErrorKind = "no-client"
	// UnknownNode is an answer that has a name of its own for a node.
	UnknownNode harness.ErrorKind = "unknown-node"
	// UnexpectedResult is a client's answer to a built-in function that fits only a custom function.
	UnexpectedResult harness.ErrorKind = "unexpected-result"
	// NotSent is a final read that the runner has skipped, because earlier ones failed in a row.
	NotSent harness.ErrorKind = "not-sent"
	// FrequentTimeouts is a final read that the runner has skipped, because too many reads of its
	// node have timed out, although not in a row.
	FrequentTimeouts harness.ErrorKind = "frequent-timeouts"
)

// WasSent reports whether a final read was really attempted.
func WasSent(read harness.Op) bool {
	return read.ErrorKind != NotSent && read.ErrorKind != FrequentTimeouts
}

type markedError struct {
	error
	kind harness.ErrorKind
}

func (e markedError) Unwrap() error                { return e.error }
func (e markedError) ErrorKind() harness.ErrorKind { return e.kind }

// Mark gives an error a kind, which [harness.Complete] records. It keeps the error's text.
func Mark(kind harness.ErrorKind, err error) error { return markedError{err, kind} }

// KindOf returns the kind of an error, or "" if it has none.
func KindOf(err error) harness.ErrorKind { return harness.Complete(harness.Op{}, err).ErrorKind }

// Of returns the error of a completion, with its kind, or nil if it has none.
func Of(done harness.Op) error {
	if done.Error == "" {
		return nil
	}
	return Mark(done.ErrorKind, errors.New(done.Error))
}

type prefixedError struct {
	prefix string
	err    error
}

func (e prefixedError) Error() string { return e.prefix + e.err.Error() }
func (e prefixedError) Unwrap() error { return e.err }

// WithPrefix puts words of the harness before the error of a store.
func WithPrefix(prefix string, err error) error { return prefixedError{prefix, err} }

// OwnWords returns the text of an error without the words of [WithPrefix], which must not influence
// its class.
func OwnWords(err error) string {
	var prefixed prefixedError
	if errors.As(err, &prefixed) {
		// The wrapped error's own text may have secrets, which an outer error masks.
		return strings.TrimPrefix(err.Error(), prefixed.prefix)
	}
	return err.Error()
}
