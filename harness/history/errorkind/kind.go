package errorkind

import (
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

// Of returns the kind of an error, or "" if it has none.
func Of(err error) harness.ErrorKind { return harness.Complete(harness.Op{}, err).ErrorKind }
