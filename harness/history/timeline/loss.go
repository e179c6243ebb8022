package timeline

import (
	"slices"
	"time"

	"cartwheel/harness"
)

// A Loss says which of the writes that a node already had a fault may take from it. Each level
// includes those before it. A checker asks for the least level that its claim need not survive.
type Loss int

// The levels of loss.
const (
	NoLoss Loss = iota
	// MayLoseMemory means that the process may be restarted, or told to give data away. A store need
	// not have a disk.
	MayLoseMemory
	// LosesMemory means that the process is killed.
	LosesMemory
	// LosesUnsynced means that the disk also loses what was not synced.
	LosesUnsynced
	// LosesDisk means that the disk is destroyed, damaged or rolled back, or that the node has none.
	LosesDisk
)

// LossOf returns what a fault may take from its nodes.
func LossOf(f harness.Fault) Loss {
	switch {
	case f.DiskLoss() != harness.NoDiskLoss:
		return LosesDisk
	case f.Does(harness.DropsUnsynced):
		return LosesUnsynced
	case f.Does(harness.KillsNodes):
		return LosesMemory
	case f.Does(harness.MayRestart | harness.RunsTask | harness.RunsUserCode):
		return MayLoseMemory
	}
	return NoLoss
}

// Losing returns the faults that may cause a loss of at least some level.
func (all Faults) Losing(least Loss) Faults {
	return all.Where(func(w Window) bool { return LossOf(w.Fault) >= least })
}

// DiskLosses returns the times in which faults took disks, unless the store claims to survive that.
// Such a node then counts towards read quorums without the writes that it has acknowledged. Writes
// that begin after a span were never on its disk.
func (all Faults) DiskLosses() Spans {
	losses := all.Losing(LosesDisk).Where(func(w Window) bool { return !w.Fault.IsLossTolerated() })
	spans := losses.Spans()
	for _, dead := range losses.ProvenStops() { // a node without a disk has nothing more to lose then
		i := slices.IndexFunc(spans, func(s Span) bool { return s.ID == dead.ID })
		if dead.Diskless && !dead.Does(harness.KillsAgain) {
			spans[i].To = dead.From
		}
	}
	return spans
}

// DiskDamage returns the times in which nodes ran on damaged, old or emptied files. They have no end,
// because a node may notice the damage at any later time, and may then discard further data.
func (all Faults) DiskDamage() Spans {
	return all.Where(func(w Window) bool {
		return w.Fault.Disk != nil && w.Fault.Disk.Damages() || w.Fault.RewindsDisk()
	}).SpansWithoutEnd()
}

// Restarts returns the times in which nodes may have got new processes.
func (all Faults) Restarts() Spans { return all.With(harness.MayRestart | harness.RunsTask).Spans() }

// LastRestart returns when the last of the faults that had begun by a time may have stopped a node, or 0.
func (all Faults) LastRestart(n harness.NodeID, by time.Duration) (at time.Duration) {
	for _, w := range all.With(harness.MayRestart) {
		if w.Begun <= by && slices.Contains(w.Fault.Nodes, n) {
			at = max(at, w.From)
		}
	}
	return at
}

// ReplicationTime is how long a store is assumed to need to copy a write to its other replicas.
const ReplicationTime = 2 * time.Second

// MayHaveMissedReplica reports whether a fault may have kept an acknowledged write from a replica, or
// may later have taken it from one. A fault has effects until recovery after its heal.
func (all Faults) MayHaveMissedReplica(sent, acked, recovery time.Duration, takesCopy func(harness.Fault) bool) bool {
	for i := range all {
		w := &all[i]
		if sent-recovery <= w.Healed && (acked+ReplicationTime >= w.Begun || takesCopy(w.Fault)) {
			return true
		}
	}
	return false
}

// MayTakeAnyCopy reports whether a fault may take writes from a node that keeps them only in memory.
func MayTakeAnyCopy(f harness.Fault) bool { return LossOf(f) >= MayLoseMemory }

// MayTakeSomeCopies reports whether a fault may take writes from the disks of some nodes, and leave
// them on those of others.
func MayTakeSomeCopies(f harness.Fault) bool { return LossOf(f) >= LosesUnsynced && f.Name != "all" }

// LossOfAllCopies finds the first kill after which a store without a disk may rightly lack a key on
// every node. It returns when that kill began, and the nodes that lacked their data then, or none.
//
// Two such nodes are enough, or one if hasOneCopy is set. No store states how soon a restarted node
// has its data back, unless it claims to survive a wipe: the node then has the data once it serves.
func (all Faults) LossOfAllCopies(layout harness.Layout, hasOneCopy bool) (at time.Duration, empty []harness.NodeID) {
	kills := all.Where(func(w Window) bool { return w.Fault.Diskless })
	for i, last := range kills {
		empty = slices.DeleteFunc(kills[:i+1].Where(func(w Window) bool {
			return !w.Fault.SurvivesWipe || !w.hasServedAgain() || last.Begun < w.Healed
		}).Nodes(), layout.HoldsNoData)
		if len(empty) > 1 || len(empty) == 1 && hasOneCopy {
			return last.Begun, empty
		}
	}
	return Forever, nil
}

// hasServedAgain reports whether the heal has seen all that it expects, such as nodes that serve.
func (w Window) hasServedAgain() bool { return w.IsVerified() && !w.showsAfterHeal() }
