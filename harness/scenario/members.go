package scenario

import (
	"slices"

	"cartwheel/harness"
)

// Join adds a new node to the store. Data may still be moving afterwards, see [Cluster.Settled].
// Unless undo is called, the node is a member when the keys are checked.
func (c *Cluster) Join() (added harness.NodeID, undo func()) {
	f := c.draw("membership=join", nil)
	return f.Spare, c.InjectFault(f)
}

// Leave removes a node gracefully. undo lets it join again, with an empty disk.
func (c *Cluster) Leave(n harness.NodeID) (undo func()) { return c.Inject("membership=leave", n) }

// BeginJoin returns as soon as a new node has begun to join. awaitEnd returns as soon as the store
// has finished, so that the script can inject faults between the two moments, or right after them.
func (c *Cluster) BeginJoin() (added harness.NodeID, awaitEnd func()) {
	f := c.draw("membership=join", nil)
	return f.Spare, c.beginChange(f)
}

// BeginLeave is like [Cluster.BeginJoin], for a node that leaves.
func (c *Cluster) BeginLeave(n harness.NodeID) (awaitEnd func()) {
	return c.beginChange(c.draw("membership=leave", []harness.NodeID{n}))
}

// BeginReplace is like [Cluster.BeginJoin]. It kills a member, and a new node takes its place.
func (c *Cluster) BeginReplace(n harness.NodeID) (added harness.NodeID, awaitEnd func()) {
	f := c.draw("membership=replace", []harness.NodeID{n})
	return f.Spare, c.beginChange(f)
}

func (c *Cluster) beginChange(f harness.Fault) (awaitEnd func()) {
	f.Then = harness.ChangeStays
	return c.InjectFault(f)
}

// Settled returns an error unless all running members know the current members, and have no data
// left to move.
func (c *Cluster) Settled() (err error) {
	c.session.call("settled", func() { err = c.session.driver.CheckSettled() })
	return err
}

func (c *Cluster) runningMembers() []harness.NodeID {
	return slices.DeleteFunc(c.Nodes(), func(n harness.NodeID) bool { return c.session.whyUnavailable(n, false) != "" })
}

// isRemoved reports whether an active fault has let a node leave, or has replaced it.
func (s *Session) isRemoved(n harness.NodeID) bool {
	return slices.ContainsFunc(s.driver.ActiveFaults(), func(f harness.Fault) bool { return f.Removes(n) })
}
