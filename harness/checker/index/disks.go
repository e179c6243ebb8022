package index

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
)

// A lostDisk records a fault that permanently destroyed data on some nodes.
type lostDisk struct {
	nodes []harness.NodeID
	until time.Duration // latest time at which the data was lost
	// partial is set if only some files were damaged. The other owners can restore their contents.
	partial bool
	// whileRunning is set if the node went on writing to a damaged file. No record of the disks
	// shows those writes, because they cannot be read.
	whileRunning bool
	// repairBlockedFrom is the earliest time at which another kind of fault may have prevented that
	// repair.
	repairBlockedFrom time.Duration
}

// lostDisks lists the disks on which faults destroyed data. A fault that failed midway counts too,
// since it may already have done the damage.
func lostDisks(h []harness.Op) (out []lostDisk) {
	losses := timeline.Attempts(h).Losing(timeline.LosesDisk)
	if len(losses) == 0 {
		return nil
	}

	injected := timeline.Windows(h)
	for _, loss := range losses {
		d := lostDisk{nodes: loss.Fault.Nodes, until: lossEnd(loss, injected), repairBlockedFrom: timeline.Forever}
		if disk := loss.Fault.Disk; disk != nil {
			d.partial = disk.HarmsFile() && !disk.ReplacesData()
			d.whileRunning = d.partial && !disk.AtRest()
		}

		for _, w := range injected {
			if !w.Fault.Does(harness.ImpairsDisk|harness.SkewsClocks) && d.until <= w.To {
				d.repairBlockedFrom = min(d.repairBlockedFrom, w.Begun)
			}
		}
		out = append(out, d)
	}
	return out
}

// lossEnd returns the latest time at which a fault destroyed data. A node that goes on with an old or
// an empty disk may hold deleted values. That disk is then discarded with the writes since the fault,
// when the node is fenced.
func lossEnd(loss timeline.Window, faults timeline.Faults) time.Duration {
	end := loss.InjectionEnded
	if loss.Fault.DiskLoss() == harness.LostAtHeal {
		end = loss.Healed
	}
	if disk := loss.Fault.Disk; disk != nil && (disk.RestoresCopy() || disk.Empty) {
		return latestFence(end, faults)
	}
	return end
}

// LastLossEnd returns the latest time at which any of some faults of a history destroyed data.
func LastLossEnd(losses timeline.Faults, h []harness.Op) (end time.Duration) {
	injected := timeline.Windows(h)
	for _, loss := range losses {
		end = max(end, loss.End(), lossEnd(loss, injected))
	}
	return end
}

// fenceDelayMax is how long a node that reaches its peers may take to learn that its disk is old.
const fenceDelayMax = 3 * time.Second

// latestFence returns the time by which a node that has restarted on an old disk has heard from its
// peers. Each fault that is active by then may delay that.
func latestFence(restarted time.Duration, faults []timeline.Window) time.Duration {
	undisturbedFrom := restarted
	for _, w := range faults {
		if w.Begun-fenceDelayMax <= undisturbedFrom && !w.Fault.Does(harness.SkewsClocks) {
			undisturbedFrom = max(undisturbedFrom, w.To)
		}
	}
	return min(undisturbedFrom, timeline.Forever-fenceDelayMax) + fenceDelayMax
}

// A quorumReplica is a replica that counted towards a write's quorum. If the node was a fallback,
// owner is the node that it substituted for.
type quorumReplica struct{ node, owner harness.NodeID }

// A writePlacement lists the nodes that coordinated and stored a write, according to its
// acknowledgement.
type writePlacement struct {
	coordinator harness.NodeID
	copies      []quorumReplica
}

// placementTable interns the placements of a shard's writes, since many writes have the same one.
type placementTable struct {
	ids     map[string]int32
	sets    []writePlacement // sets[0] is for writes whose placement is unknown
	scratch []byte           // scratch buffer
}

func newPlacementTable() *placementTable {
	return &placementTable{ids: make(map[string]int32), sets: make([]writePlacement, 1)}
}

// intern returns the number of the placement that an acknowledgement reports, or 0 if it reports
// none.
func (h *placementTable) intern(m *harness.Meta) int32 {
	if m == nil {
		return 0
	}

	h.scratch = append(append(h.scratch[:0], m.Coordinator...), ' ')
	told := len(h.scratch)
	for _, r := range m.Replies {
		if isOnDisk(m, r) {
			h.scratch = append(append(append(append(h.scratch, r.Node...), '/'), r.For...), ' ')
		}
	}
	if len(h.scratch) == told {
		return 0
	}

	id, known := h.ids[string(h.scratch)]
	if !known {
		set := writePlacement{coordinator: m.Coordinator}
		for _, r := range m.Replies {
			if isOnDisk(m, r) {
				set.copies = append(set.copies, quorumReplica{r.Node, r.For})
			}
		}
		id = int32(len(h.sets))
		h.ids[string(h.scratch)], h.sets = id, append(h.sets, set)
	}
	return id
}

func isOnDisk(m *harness.Meta, r harness.Reply) bool {
	return r.State == "ok" && (!m.Buffered || r.Node == m.Coordinator)
}

// HasGoneWrites reports whether any write of the key is [Key.IsLostWithDisks], acknowledged or not.
func (k *Key) HasGoneWrites() bool {
	return slices.ContainsFunc(k.Writes, func(w Write) bool { return k.IsLostWithDisks(&w) })
}

// IsLostWithDisks reports whether faults or the operator have destroyed a write. A simulation knows
// that from its record of the disks.
//
// Without a record, every copy that counted towards the write's quorum must have been on a disk
// that was later lost. A hint moves to its owner at an unknown time, so it counts as lost with
// either node's disk. File damage excuses the loss of at most one copy, because the other replicas
// restore it. It excuses more only if another fault prevented that repair until the next copy was
// damaged.
func (k *Key) IsLostWithDisks(w *Write) bool {
	if w.gone || len(k.lostDisks) == 0 || w.placement == 0 {
		return w.gone
	}

	damaged, first, last := 0, timeline.Forever, time.Duration(0)
	for _, c := range k.placements.sets[w.placement].copies {
		gone, whole := false, false
		for _, d := range k.lostDisks {
			if k.Times[w.Inv] <= d.until &&
				(slices.Contains(d.nodes, c.node) || c.owner != "" && slices.Contains(d.nodes, c.owner)) {
				gone, whole = true, whole || !d.partial
				first, last = min(first, d.repairBlockedFrom), max(last, d.until)
			}
		}
		if !gone {
			return false
		}
		if !whole {
			damaged++
		}
	}
	return damaged <= 1 || first <= last && k.isMissingFromFinalReads(w)
}

// isMissingFromFinalReads reports whether the key has final reads and none of them covers the
// write.
func (k *Key) isMissingFromFinalReads(w *Write) bool {
	last := k.FinalReads()
	return len(last) > 0 && !slices.ContainsFunc(last, func(r CopyRead) bool {
		return r.Answer == None || k.Answers[r.Answer].Holds(w)
	})
}

// NodesFailed reports whether a node may have failed in the middle of a write, because it was
// killed or had a disk fault.
func (x *Index) NodesFailed() bool {
	return len(x.lostDisks) > 0 || slices.ContainsFunc(x.Faults, func(w timeline.Window) bool {
		return w.Fault.Does(harness.KillsNodes | harness.ImpairsDisk)
	})
}

// writePropagationMax is how long a coordinator may take to send a write to all owners or their
// fallback nodes. It allows for several consecutive timeouts of one second.
const writePropagationMax = 5 * time.Second

// HandOffCutShort reports whether a write may have permanently missed some owners. There are three
// cases: its coordinator was killed before it could send the write to all of them (on SIGTERM it
// finishes first); disk faults kept every node that had the write from storing a hint; or a disk
// that may have held the only hint was lost later.
func (k *Key) HandOffCutShort(x *Index, w *Write) bool {
	if w.placement == 0 {
		return false
	}

	from, to := k.Times[w.Inv], k.Times[w.Done]+writePropagationMax
	affected := func(n harness.NodeID, by func(timeline.Window) bool) bool {
		return slices.ContainsFunc(x.Faults, func(v timeline.Window) bool {
			return slices.Contains(v.Fault.Nodes, n) && v.Begun <= to && by(v)
		})
	}

	reported := k.placements.sets[w.placement]
	return affected(reported.coordinator, func(v timeline.Window) bool {
		if d := v.Fault.Disk; d != nil && d.HarmsFile() { // healing this fault kills the node
			return from <= v.To
		}
		return v.Fault.EndsProcesses() && v.Fault.Signal != "TERM" && from <= v.From
	}) || !slices.ContainsFunc(reported.copies, func(c quorumReplica) bool {
		return !affected(
			c.node,
			func(v timeline.Window) bool { return v.Fault.FailsDiskIO() && from <= v.To },
		)
	}) || slices.ContainsFunc(x.lostDisks, func(d lostDisk) bool { return from <= d.until })
}

// DifferByUnfinished reports whether the replicas differ only in writes that may not have reached
// every owner: indeterminate writes, and those for which [Key.HandOffCutShort] is true.
func (k *Key) DifferByUnfinished(x *Index, read []CopyRead) bool {
	for i := range k.Writes {
		w := &k.Writes[i]
		if w.Acked() && !k.HandOffCutShort(x, w) &&
			slices.ContainsFunc(read, func(r CopyRead) bool { return !k.Answers[r.Answer].Holds(w) }) {
			return false
		}
	}
	return true
}
