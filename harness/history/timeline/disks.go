package timeline

import (
	"slices"
	"time"

	"cartwheel/harness"
)

// A LostDisk says what a fault has permanently destroyed on some nodes of the reference store.
type LostDisk struct {
	Nodes []harness.NodeID
	Until time.Duration // latest time at which the data was lost
	// IsPartial is set if only some files were damaged. The other owners can restore their contents.
	IsPartial bool
	// WhileRunning is set if the node went on writing to a damaged file. No record of the disks
	// shows those writes, because they cannot be read.
	WhileRunning bool
	// RepairBlockedFrom is the earliest time at which another kind of fault may have prevented that
	// repair.
	RepairBlockedFrom time.Duration
}

// LostDisks lists the disks on which the faults destroyed data. A fault that failed midway counts too,
// since it may already have done the damage.
func (all Faults) LostDisks() (lost []LostDisk) {
	injected := all.injected()
	for _, loss := range all.Losing(LosesDisk) {
		d := LostDisk{Nodes: loss.Fault.Nodes, Until: injected.lossEnd(loss), RepairBlockedFrom: Forever}
		if disk := loss.Fault.Disk; disk != nil {
			d.IsPartial = disk.HarmsFile() && !disk.ReplacesData()
			d.WhileRunning = d.IsPartial && !disk.AtRest()
		}

		for _, w := range injected {
			if !w.Fault.Does(harness.ImpairsDisk|harness.SkewsClocks) && d.Until <= w.To {
				d.RepairBlockedFrom = min(d.RepairBlockedFrom, w.Begun)
			}
		}
		lost = append(lost, d)
	}
	return lost
}

// LastLossEnd returns the latest time at which any of losses, which are among the faults, destroyed data.
func (all Faults) LastLossEnd(losses Faults) (end time.Duration) {
	injected := all.injected()
	for _, loss := range losses {
		end = max(end, loss.End(), injected.lossEnd(loss))
	}
	return end
}

// lossEnd returns the latest time at which a fault destroyed data. A node that goes on with an old or
// an empty disk may hold deleted values. That disk is then discarded with the writes since the fault,
// when the node is fenced.
func (all Faults) lossEnd(loss Window) time.Duration {
	end := loss.InjectionEnded
	if loss.Fault.DiskLoss() == harness.LostAtHeal {
		end = loss.Healed
	}
	if disk := loss.Fault.Disk; disk != nil && (disk.RestoresCopy() || disk.Empty) {
		return all.latestFence(end)
	}
	return end
}

// fenceDelayMax is how long a node that reaches its peers may take to learn that its disk is old.
const fenceDelayMax = 3 * time.Second

// latestFence returns the time by which a node that has restarted on an old disk has heard from its
// peers. Each fault that is active by then may delay that.
func (all Faults) latestFence(restarted time.Duration) time.Duration {
	undisturbedFrom := restarted
	for _, w := range all {
		if w.Begun-fenceDelayMax <= undisturbedFrom && !w.Fault.Does(harness.SkewsClocks) {
			undisturbedFrom = max(undisturbedFrom, w.To)
		}
	}
	return min(undisturbedFrom, Forever-fenceDelayMax) + fenceDelayMax
}

// MayHaveInterruptedWrites reports whether a node may have failed in the middle of a write, because it
// was killed or had a disk fault.
func (all Faults) MayHaveInterruptedWrites() bool {
	return len(all.Losing(LosesDisk))+len(all.injected().With(harness.KillsNodes|harness.ImpairsDisk)) > 0
}

// propagationTimeMax is how long a coordinator may take to send a write to all owners or their
// fallback nodes. It allows for several consecutive timeouts of one second.
const propagationTimeMax = 5 * time.Second

// MayHaveStoppedPropagation reports whether a write may have ended with the nodes that acknowledged it.
// Either its coordinator was killed before it could send the write to all owners, or disk faults kept
// all those nodes from storing a hint. On SIGTERM a coordinator finishes first.
func (all Faults) MayHaveStoppedPropagation(
	coordinator harness.NodeID, holders []harness.NodeID, sent, acked time.Duration,
) bool {
	isHit := func(n harness.NodeID, by func(Window) bool) bool {
		return slices.ContainsFunc(all, func(w Window) bool {
			return slices.Contains(w.Fault.Nodes, n) && w.Begun <= acked+propagationTimeMax && by(w)
		})
	}
	kills := func(w Window) bool {
		if d := w.Fault.Disk; d != nil && d.HarmsFile() { // healing this fault kills the node
			return sent <= w.To
		}
		return w.Fault.EndsProcesses() && w.Fault.Signal != "TERM" && sent <= w.From
	}
	couldStoreHint := func(n harness.NodeID) bool {
		return !isHit(n, func(w Window) bool { return w.Fault.FailsDiskIO() && sent <= w.To })
	}
	return isHit(coordinator, kills) || !slices.ContainsFunc(holders, couldStoreHint)
}
