package optional

import (
	"context"

	"cartwheel/harness"
)

// A Restorer is a cluster of a user's nodes that can put them back as it found them.
type Restorer interface {
	Restore(context.Context) error
}

// A FaultLimiter is a cluster that gets some faults only if the user names them.
type FaultLimiter interface {
	// OnlyByName says why a kind, or a fault KIND=NAME, must be named, or returns nil.
	OnlyByName(kind string) error
}

// A PointCounter is a cluster that prefers the crash points that were tried least.
type PointCounter interface {
	// TriedBefore takes how often earlier runs have tried each point.
	TriedBefore(counts map[string]int)
}

// A ConcurrentStarter is a cluster that knows whether its nodes may start at the same time.
type ConcurrentStarter interface {
	StartsInAnyOrder() bool
}

// A PortChecker is a cluster that can tell without a client whether a node listens.
type PortChecker interface {
	CheckListening(context.Context, harness.NodeID) error
}

// A PeerAddresser is a cluster whose nodes reach each other at other addresses than clients do.
type PeerAddresser interface {
	Inside(harness.NodeID) string
}

// A HostNamer is a cluster that knows by which names its nodes call each other.
type HostNamer interface {
	HostNames(harness.NodeID) []string
}

// A ContainerNamer is a cluster whose nodes are containers.
type ContainerNamer interface {
	ContainerID(harness.NodeID) string
}

// A WriteWatcher is a cluster that can tell whether a store keeps its data where faults change
// files.
type WriteWatcher interface {
	// NoteServing takes note that a node has finished its start.
	NoteServing(context.Context, harness.NodeID)
	// WroteWhileServing reports whether a fault has found a file in the node's data directory that
	// the store wrote after such a note.
	WroteWhileServing(context.Context, harness.NodeID) (bool, error)
}
