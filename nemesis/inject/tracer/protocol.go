package tracer

import (
	"time"

	"cartwheel/harness"
)

// The operations of a [Request].
const (
	InjectDiskFault = "disturb" // inject Disk, until Heal or until the processes have ended
	Heal            = "heal"    // end that; the reply has the last count of hits
	HoldAtPoint     = "aim"     // hold the first thread that reaches Point
	Release         = "release" // end that
	Poll            = "look"    // change nothing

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
	// Skip names the points that [harness.AnyPoint] passes over for the first [SkipPeriod].
	Skip []string `json:"skip,omitempty"`
}

// A Reply answers a [Request].
type Reply struct {
	harness.PointStatus
	Hits  uint64 `json:"hits,omitempty"` // calls that were delayed or failed since the last Heal
	Error string `json:"error,omitempty"`
}

const (
	// SkipPeriod is how long after a node's first call on a data file Request.Skip applies.
	SkipPeriod = 700 * time.Millisecond
	// CleanupSkipPeriod replaces it for [harness.AnyPoint] with After set, which also passes over
	// all points but those after a cleanup.
	CleanupSkipPeriod = 8 * time.Second
	// BreakpointTimeout is how long breakpoints stay if no thread reaches one.
	BreakpointTimeout = 10 * time.Second
)

// DiscardsFileContents reports whether a point is at a call that discards or replaces a file's
// contents. A store makes those only every few seconds, as it takes a snapshot or compacts its
// files.
func DiscardsFileContents(p harness.Point) bool {
	switch p.Call {
	case harness.CallRename, harness.CallTruncate, harness.CallUnlink:
		return true
	}
	return p.Call == harness.AnyPoint && p.After
}
