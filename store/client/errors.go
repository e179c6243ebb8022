package client

import (
	"errors"
	"fmt"
	"strings"

	"cartwheel/store"
)

// An Error is the failure of one call. Use errors.Is to test for the errors of package store, and
// errors.As to get the *store.QuorumError of a request that too few replicas answered.
type Error struct {
	Op  string // "get", "put", "delete" or the name of an Admin call
	Key store.Key
	Err error
	// WriteID is the id of the put or delete, to find it among siblings if it took effect after
	// all.
	WriteID store.WriteID

	// Request is the id of the call in the logs of all nodes that took part; empty: the call was
	// never sent.
	Request string

	definite bool
}

// Error returns the operation, the key and the cause.
func (e *Error) Error() string {
	if e.Key == "" {
		// The node's message may already begin with the operation.
		return fmt.Sprintf("%s: %s", e.Op, strings.TrimPrefix(e.Err.Error(), e.Op+": "))
	}
	return fmt.Sprintf("%s %q: %v", e.Op, e.Key, e.Err)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Definite reports whether the call certainly had no effect and will have none. It is always true
// for reads.
func (e *Error) Definite() bool { return e.definite }

// Definite reports whether a write that failed with err certainly had no effect and will have
// none.
func Definite(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.definite
}

// Outcome returns the outcome of a write that ended with err, which may be nil.
func Outcome(err error) store.Outcome {
	switch {
	case err == nil:
		return store.OutcomeOK
	case Definite(err):
		return store.OutcomeNotWritten
	}
	return store.OutcomeUnknown
}
