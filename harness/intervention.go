package harness

import (
	"errors"
	"fmt"
	"slices"
)

// TaskIntervention is the name of the operator's faults that have an [Intervention].
const TaskIntervention = "intervention"

// An Intervention is what a simulated operator does to a cluster at one time. The fault's Nodes are
// stopped with its Signal, their disks are changed, and they start again. If the fault has a Spare,
// that machine joins the cluster, and leaves when the fault is healed. An intervention without any
// of this gives the cluster time to recover.
type Intervention struct {
	Wipe    []NodeID  `json:"wipe,omitempty"`    // stopped nodes that get an empty disk
	Restore []Restore `json:"restore,omitempty"` // stopped nodes, or the Spare, that start from a backup
	Down    []NodeID  `json:"down,omitempty"`    // stopped nodes that start only when the fault is healed
	Full    []NodeID  `json:"full,omitempty"`    // nodes whose disks are full until the fault is healed
	Abort   bool      `json:"abort,omitempty"`   // the join of the Spare is aborted at once
	// the answer to fenced and unconfirmed nodes when the fault is healed: [KeepData],
	// [DiscardData], or none
	Answer string `json:"answer,omitempty"`
}

// The answers that an operator can give a fenced node.
const (
	KeepData    = "keep"    // although deleted values may return
	DiscardData = "discard" // although it may be the only copy of some writes
)

// A Condition says how a running node is impaired.
type Condition string

// The conditions of nodes, the worst first.
const (
	// The node serves nothing: it is fenced, it has to restart, or it does not know the members.
	NotServing Condition = "not-serving"
	Fenced     Condition = "fenced"    // it serves without its outdated disk; only in runs of 36a2983
	Refilling  Condition = "refilling" // it serves, but has yet to copy data from other owners
)

// A Restore starts a node from a backup. All disks are backed up when the cluster starts, and
// before each intervention.
type Restore struct {
	Node NodeID `json:"node"`
	From NodeID `json:"from"` // the node of which the backup was taken
	// how many newer backups there are; if there are fewer, the first backup is used
	Age int `json:"age,omitempty"`
	// if set, all nodes are restored with this name, and form a new cluster
	NewCluster string `json:"new_cluster,omitempty"`
}

// effects returns what the intervention of a fault does, beyond restarting nodes.
func (in Intervention) effects(f Fault) (all Effect) {
	if len(in.Wipe) > 0 {
		all |= losesDisk | rewindsDisk
	}
	if len(in.Restore) > 0 {
		all |= losesDisk
	}
	if len(in.Full) > 0 {
		all |= failsIO
	}
	if f.Spare != "" {
		all |= ChangesMembers
	}
	return all
}

// Valid returns an error that lists the problems of a fault's intervention in a cluster, or nil.
func (in Intervention) Valid(f Fault, nodes []NodeID) error {
	var errs []error
	require := func(holds bool, format string, args ...any) {
		if !holds {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}

	for _, n := range slices.Concat(in.Wipe, in.Down) {
		require(slices.Contains(f.Nodes, n), `%q is wiped or stays down, so "nodes" must have it`, n)
	}
	for _, n := range in.Full {
		require(slices.Contains(nodes, n), "no node %q in the cluster %v", n, nodes)
	}

	for _, r := range in.Restore {
		require(slices.Contains(f.Nodes, r.Node) || r.Node != "" && r.Node == f.Spare,
			`%q is restored, so it must be among "nodes" or the "spare"`, r.Node)
		require(slices.Contains(nodes, r.From), "no node %q in the cluster %v", r.From, nodes)
		require(r.Age >= 0, "the age %d of a backup is negative", r.Age)
	}

	require(slices.Contains([]string{"", KeepData, DiscardData}, in.Answer),
		"answer %q: %s or %s", in.Answer, KeepData, DiscardData)
	require(!in.Abort || f.Spare != "", `"abort" needs a "spare"`)
	return errors.Join(errs...)
}
