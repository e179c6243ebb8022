package admin

import (
	"cartwheel/store"
	"cartwheel/store/membership"
	"cartwheel/store/ring"
	"cartwheel/store/ring/transition"
)

// Members lists the current and future members, as one node knows them.
type Members struct {
	Node    store.NodeID // the node that answers
	Cluster uint64       // 0: the node has not joined a cluster
	Live    []LiveVersion
	Read    uint64         // number of the version from which reads are answered
	Nodes   []MemberState  // in all live versions, by id
	Waiting []store.Member // nodes that wait for a role
	Removed []store.NodeID // former members, whose ids cannot be used again
	// the step that the change waits for: "ack", "sync" or "sync-ack"; empty: no change is pending
	Step     string
	WaitsFor []store.NodeID // nodes that have not done this step
	Forked   map[store.NodeID]string
}

// A LiveVersion identifies a version of the layout.
type LiveVersion struct {
	transition.Stamp
	Kind string // "planned", "abort", "forced" or "sweep"
}

// A MemberState describes a node, and its progress in a membership change.
type MemberState struct {
	ring.Role
	State   string // "member", "joining", "leaving" or "removed by force"
	Owns    int    // partitions, in the oldest live version
	WillOwn int    // partitions, in the newest live version
	Up      bool   // according to the failure detector of the answering node
	transition.Notes
}

// A Plan shows the effect of the membership changes that are staged on a node.
type Plan struct {
	Number   uint64 // version number to pass to Commit
	Wishes   []membership.Wish
	Shares   []ring.Share
	Moves    []ring.Move
	Replicas int
	Bytes    uint64 // estimate of the data to copy
}
