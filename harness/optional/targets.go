package optional

import (
	"context"
	"time"

	"cartwheel/harness"
)

// Traits are the fixed properties of a target for which a run must allow.
type Traits struct {
	// ClientStartLimit is how long a client may take to start, which must not count as latency. If
	// it is 0, opening a client is a part of its first operation.
	ClientStartLimit time.Duration
	// ConcurrentReads is how many final reads may run ahead at the same time; 0: none.
	ConcurrentReads int
	Zones           harness.Zones // of the nodes, if they are known
	// WritesWhenQuiescent is set if replicas may change while the target reports quiescence.
	WritesWhenQuiescent bool
	// HasIdleLinks is set if two nodes may never exchange a message. Otherwise a fault on their
	// link is verified only if it has affected packets.
	HasIdleLinks bool
	// HidesDataMoves is set if [harness.MemberView] calls every node settled, even while data
	// moves.
	HidesDataMoves bool
	// Diskless is set if a node keeps its data only in memory, and so restarts without any.
	Diskless bool
	// SurvivesWipe is set if such a store claims to keep its guarantees after that restart.
	SurvivesWipe bool
}

// A TraitReporter is a target whose traits are not all zero.
type TraitReporter interface {
	Traits() Traits
}

// TraitsOf returns the traits of a target.
func TraitsOf(t harness.Target) Traits {
	if reporter, ok := t.(TraitReporter); ok {
		return reporter.Traits()
	}
	return Traits{}
}

// A RoleLister is a [harness.RoleFinder] that knows only some roles.
type RoleLister interface {
	Roles() []string
}

// A ConnectionRenewer is a target that can send its next final reads over new connections.
type ConnectionRenewer interface {
	RenewConnections()
}

// A Repairer is a target whose store has a command with which its operator repairs a node.
type Repairer interface {
	Repair(context.Context, harness.Cluster, harness.NodeID) error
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
