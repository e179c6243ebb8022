// Package history has moved to cartwheel/store/ring/transition.
//
// Deprecated: use cartwheel/store/ring/transition.
package history

import (
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
)

type (
	History = transition.History
	Kind    = transition.Kind
	Notes   = transition.Notes
	Stamp   = transition.Stamp
	Step    = transition.Step
	Version = transition.Version
)

const (
	Abort   = transition.Abort
	Forced  = transition.Forced
	LiveMax = transition.LiveMax
	Planned = transition.Planned
	Sweep   = transition.Sweep
)

var (
	ErrForked   = transition.ErrForked
	ErrNothing  = transition.ErrNothing
	ErrOutdated = transition.ErrOutdated
	ErrPending  = transition.ErrPending
	ErrRemoved  = transition.ErrRemoved
	ErrVersion  = transition.ErrVersion
)

// Decode is transition.Decode.
func Decode(b []byte) (transition.History, error) { return transition.Decode(b) }

// DecodeNear is transition.DecodeNear.
func DecodeNear(b []byte, near transition.History) (transition.History, error) {
	return transition.DecodeNear(b, near)
}

// Merge is transition.Merge.
func Merge(a transition.History, b transition.History) (transition.History, error) {
	return transition.Merge(a, b)
}

// New is transition.New.
func New(l *ring.Layout) transition.History { return transition.New(l) }
