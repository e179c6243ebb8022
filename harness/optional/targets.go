package optional

import (
	"context"
	"time"

	"cartwheel/harness"
)

// A ClientStarter is a target whose clients take time to start, which must not count as latency.
type ClientStarter interface {
	ClientStartLimit() time.Duration
}

// A RoleLister is a [harness.RoleFinder] that knows only some roles.
type RoleLister interface {
	Roles() []string
}

// A ZoneLister is a target that knows the zones of its nodes.
type ZoneLister interface {
	Zones() harness.Zones
}

// A ConcurrentReader is a target that takes several final reads at a time.
type ConcurrentReader interface {
	ConcurrentReads() int
}

// A ConnectionRenewer is a target that can send its next final reads over new connections.
type ConnectionRenewer interface {
	RenewConnections()
}

// A Repairer is a target whose store has a command with which its operator repairs a node.
type Repairer interface {
	Repair(context.Context, harness.Cluster, harness.NodeID) error
}

// A BackgroundWriter is a target whose replicas may change while it reports quiescence.
type BackgroundWriter interface {
	NeverRests() bool
}

// A ProcessClient is a client that runs as a process, which may have ended.
type ProcessClient interface {
	Ended() bool
}

// A TracedClient is a client that can show its requests and the store's answers as text.
type TracedClient interface {
	SetTrace(trace func(request, answer string))
}

// A LeaderAwareClient can tell whether its node is the leader.
type LeaderAwareClient interface {
	Leads(context.Context) (bool, error)
}

// A LeaderSeeker is a target whose protocol can ask for a leader, although the store may have none.
type LeaderSeeker interface {
	// LacksLeader reports whether a cluster without faults turns out to have no leader.
	LacksLeader(context.Context, harness.Cluster) bool
}
