package index

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
)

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
			if k.Times[w.Inv] <= d.Until &&
				(slices.Contains(d.Nodes, c.node) || c.owner != "" && slices.Contains(d.Nodes, c.owner)) {
				gone, whole = true, whole || !d.IsPartial
				first, last = min(first, d.RepairBlockedFrom), max(last, d.Until)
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

// HandOffCutShort reports whether a write may have permanently missed some owners: a fault has stopped
// its propagation, or a disk that may have held the only hint was lost later.
func (k *Key) HandOffCutShort(x *Index, w *Write) bool {
	if w.placement == 0 {
		return false
	}

	reported, sent := k.placements.sets[w.placement], k.Times[w.Inv]
	holders := make([]harness.NodeID, len(reported.copies))
	for i, c := range reported.copies {
		holders[i] = c.node
	}
	return x.Faults.MayHaveStoppedPropagation(reported.coordinator, holders, sent, k.Times[w.Done]) ||
		slices.ContainsFunc(x.lostDisks, func(d timeline.LostDisk) bool { return sent <= d.Until })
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
