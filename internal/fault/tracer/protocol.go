package tracer

import (
	"time"

	"cartwheel/harness"
)

// The operations of a [Request].
const (
	Disturb = "disturb" // inject Disk, until Heal or until the processes have ended
	Heal    = "heal"    // end that; the reply has the last count of hits
	Aim     = "aim"     // hold the first thread that reaches Point
	Release = "release" // end that
	Look    = "look"    // change nothing

	// HoldSyncs keeps threads before their syncs of data files, and before the calls that Disk
	// delays, until ReleaseSyncs or until the processes have ended.
	HoldSyncs    = "hold-syncs"
	ReleaseSyncs = "release-syncs"
)

// A Request is a line of JSON for [Serve].
type Request struct {
	Op string `json:"op"`

	// The node is the container with this full id or, without one, the process Root.
	Container string `json:"container,omitempty"`
	Root      int    `json:"root,omitempty"`
	Dir       string `json:"dir,omitempty"` // its data directory; default: all files on disks

	Disk  harness.DiskFault `json:"disk,omitzero"`
	Point harness.Point     `json:"point,omitzero"`
	// Skip names the points that [harness.AnyPoint] passes over for the first [Patience].
	Skip []string `json:"skip,omitempty"`
}

// A Reply answers a [Request].
type Reply struct {
	harness.Sighting
	Hits  uint64 `json:"hits,omitempty"` // calls that were delayed or failed since the last Heal
	Error string `json:"error,omitempty"`
}

const (
	// Patience is how long after a node's first call on a data file Request.Skip applies.
	Patience = 700 * time.Millisecond
	// AimLimit is how long breakpoints stay if no thread reaches one.
	AimLimit = 10 * time.Second
)
