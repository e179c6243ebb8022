package store

import (
	"cmp"
	"errors"
	"fmt"
	"time"
)

// Errors to test for with errors.Is. Package rpc maps them to gRPC codes and back, so a
// client sees the same errors as code inside a node.
var (
	// the key or an option is out of range
	ErrInvalid = errors.New("invalid request")
	// the value, or all siblings of the key together
	ErrTooLarge = errors.New("too large")
	ErrSession  = errors.New("session not satisfied") // see SessionError
	// the context is damaged or belongs to another key
	ErrBadContext = errors.New("bad context")
	// the node does not own the key
	ErrNotOwner = errors.New("not an owner of the key")
	// ask another node. From a peer: this node was removed, or has not joined
	ErrNotMember = errors.New("not a member of the cluster")
	// the request began under a layout that is no longer in use
	ErrWrongRing = errors.New("layout has changed")
	// read the key, merge the siblings, and put the result with the context
	ErrSiblings = errors.New("too many siblings")
	// the caller's certificate does not allow it
	ErrDenied = errors.New("permission denied")
	// the node takes no new requests; ask another one
	ErrDraining = errors.New("node is being drained")
	// two nodes share no protocol version; upgrade one version at a time
	ErrProtocol = errors.New("no common protocol version")
	// the node that was called has moved or is gone
	ErrElsewhere = errors.New("another node has this address")
	// the node refused the request before it began; try again later
	ErrOverloaded = errors.New("overloaded")
	ErrNoQuorum   = errors.New("quorum not reached") // see QuorumError
	// a checksum failed; never reported as "not found"
	ErrCorrupt = errors.New("stored data is corrupt")
	// this node's disk has failed; another node can coordinate
	ErrReadOnly = errors.New("disk takes no writes")
	ErrClosed   = errors.New("closed") // the component was closed
	// this node sent nothing
	ErrDown = errors.New("node believed down, request not sent")
)

// A QuorumError reports that a request did not reach its quorum, and how many nodes answered.
type QuorumError struct {
	Op string // "get", "put" or "delete"
	// what Need and Acks count: "replicas" (R, W or DW), "owners" (PR or PW) or "nodes"
	// (NodeConfirms); empty: replicas
	Counted string
	Need    int  // answers required
	Sent    int  // replicas that the request was sent to, this node and hints included
	Acks    int  // answers received
	Meta    Meta // which nodes were asked, and how each answered
}

// Error returns a message with the number of answers needed and received.
func (e *QuorumError) Error() string {
	return fmt.Sprintf("%s: %d of %d %s answered, %d replicas were asked: %v",
		e.Op, e.Acks, e.Need, cmp.Or(e.Counted, "replicas"), e.Sent, ErrNoQuorum)
}

// Unwrap makes errors.Is(err, ErrNoQuorum) true.
func (e *QuorumError) Unwrap() error { return ErrNoQuorum }

// Outcome reports whether the failed write may still take effect. A write that was sent to any
// replica may have been stored, even if none acknowledged it. Only a write that was sent to none
// is NotWritten.
func (e *QuorumError) Outcome() Outcome {
	if e.Sent == 0 {
		return OutcomeNotWritten
	}
	return OutcomeUnknown
}

// A SessionError reports that a read timed out before it found data at least as new as its session
// has seen. The read returns this error instead of stale data.
type SessionError struct {
	Meta Meta // who answered; Rounds counts how often replicas were asked again
}

// Error returns a message with the number of retries and the time spent.
func (e *SessionError) Error() string {
	return fmt.Sprintf("get: no %d replicas show all that the session has seen, asked again %d times in %v: %v",
		e.Meta.Need, e.Meta.Rounds, e.Meta.Total.Round(time.Millisecond), ErrSession)
}

// Unwrap makes errors.Is(err, ErrSession) true.
func (e *SessionError) Unwrap() error { return ErrSession }

// Definite reports whether a write that failed with err was certainly not stored and never will
// be. After any other error, such as a deadline, the write may still become visible. For reads,
// which change nothing, the answer does not matter.
func Definite(err error) bool {
	if missed, ok := errors.AsType[*QuorumError](err); ok {
		return missed.Outcome() == OutcomeNotWritten
	}

	for _, refusal := range []error{
		ErrInvalid, ErrTooLarge, ErrBadContext, ErrNotOwner,
		ErrNotMember, ErrWrongRing, ErrSiblings, ErrDenied, ErrDraining, ErrProtocol, ErrElsewhere,
		ErrOverloaded, ErrReadOnly, ErrClosed, ErrDown,
	} {
		if errors.Is(err, refusal) {
			return true
		}
	}
	return false
}

// OfOneKey reports whether an error concerns only its key and not the whole node, for example a
// damaged record. Background work can then go on with other keys.
func OfOneKey(err error) bool {
	return errors.Is(err, ErrCorrupt) || errors.Is(err, ErrInvalid) || errors.Is(err, ErrNotOwner)
}
