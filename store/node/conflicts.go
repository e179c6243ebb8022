package node

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"cartwheel/store"
	"cartwheel/store/ring/transition"
	"cartwheel/store/transport"
)

// conflicts has the members that keep a node from founding its cluster, because they answer for
// another one. Two nodes are a sloppy quorum, so a few with wrong settings or wrong backups would
// otherwise acknowledge writes that the real cluster never gets.
//
// A member that the disk has ever met in its own cluster is no conflict. So one node with a wrong
// disk cannot stop a cluster that has been complete.
type conflicts struct {
	first atomic.Pointer[error] // describes one of them

	mu      sync.Mutex // guards answers; never held during a wait
	answers map[store.NodeID]transport.Pong
}

// cause returns why the node must not serve, or nil.
func (c *conflicts) cause() error {
	if err := c.first.Load(); err != nil {
		return *err
	}
	return nil
}

// isFounding reports whether the settled layout is still the one with which the cluster began: that
// of the settings or, in a restored cluster, that of the backup.
func (n *Node) isFounding(h transition.History) bool {
	settled := h.Lineage().Settled.Number
	return settled == 1 || settled == 2 && n.config.ClusterName != ""
}

// updateConflicts applies a change to the members' answers, and keeps those that are conflicts
// under the current history.
func (n *Node) updateConflicts(change func(answers map[store.NodeID]transport.Pong)) {
	c := &n.conflicts
	c.mu.Lock()
	change(c.answers)

	h := n.placement.Now()
	maps.DeleteFunc(c.answers, func(id store.NodeID, p transport.Pong) bool { return !n.isConflict(h, id, p) })

	var cause *error
	if len(c.answers) > 0 {
		id := slices.Min(slices.Collect(maps.Keys(c.answers)))
		cause = new(conflictError(h, id, c.answers[id]))
	}
	was := c.first.Swap(cause)
	c.mu.Unlock()

	switch {
	case cause != nil && was == nil:
		n.log.Error("stopped serving because of a conflict with a member", "err", *cause)
	case cause == nil && was != nil:
		n.log.Info("the conflict with a member ended")
	}
}

func (n *Node) isConflict(h transition.History, id store.NodeID, p transport.Pong) bool {
	if !n.isFounding(h) || n.hasMet(id) || !h.Lineage().Contradicts(p.Lineage) {
		return false
	}
	_, isFounder := h.Oldest().Layout.Member(id)
	return isFounder && !h.Fenced(id) && (!p.IsBlank || n.isBlank(h)) // a blank node gives way to one with data
}

func conflictError(h transition.History, id store.NodeID, p transport.Pong) error {
	if !h.Lineage().IsOtherCluster(p.Lineage) {
		return fmt.Errorf("its member %s was restored from another backup: "+
			"restore all nodes from the copies of one 'cartwheelctl backup'", id)
	}
	return fmt.Errorf("its member %s belongs to another cluster: to join that one, start on an empty directory with "+
		"--join instead of --members; to begin a cluster, give all its nodes empty directories and the same "+
		"--members, --partitions, --replicas and --cluster-name", id)
}
