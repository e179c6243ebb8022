package property

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/finding/exemption"
	"cartwheel/harness/history/timeline"
)

// copyFaults says what the faults of a run may have done to the nodes' copies. Its lists spare a long
// run the search of all faults for each operation.
type copyFaults struct {
	faults timeline.Faults
	states nodestate.States
	clocks timeline.Clocks

	damage, changes, moves, scripts timeline.Spans
	restarts, stops, partitions     timeline.Spans
}

func copyFaultsOf(h []harness.Op) copyFaults {
	all := timeline.Attempts(h)
	return copyFaults{
		faults: all, states: nodestate.FromHistory(h), clocks: all.Clocks(),
		damage: all.DiskDamage(), changes: all.With(harness.ChangesMembers).Spans(), moves: all.Moves(),
		scripts:  all.With(harness.RunsUserCode).Spans(),
		restarts: all.Restarts(), stops: all.ProvenStops(), partitions: all.ProvenPartitions(),
	}
}

func (s *copySamples) changesMembers() bool { return len(s.moves) > 0 }

// exemptionForLoss returns why even a durable node may lose data in an interval, or "".
func (s *copySamples) exemptionForLoss(n harness.NodeID, from, to time.Duration) exemption.ID {
	// A store that claims nothing about replication may have a primary. If the primary loses data, the
	// other nodes copy that loss, so a fault on any node counts.
	concerns := func(span timeline.Span) bool {
		return span.Overlaps(from, to) && (span.Hits(n) || !s.claimsReplication())
	}

	switch {
	case slices.ContainsFunc(s.damage, concerns):
		return exemption.LostDisk
	case slices.ContainsFunc(s.changes, concerns):
		return exemption.ChangedMembers
	case s.scripts.Overlap(from, to):
		return exemption.UserFault
	}
	return ""
}

// isUndisturbed reports whether no fault and no move can have taken data from a node in an
// interval.
func (s *copySamples) isUndisturbed(n harness.NodeID, from, to time.Duration) bool {
	return s.exemptionForLoss(n, from, to) == "" && s.restarts.On(n, from, to) == nil && !s.moves.Overlap(from, to)
}

// faultKeepingDown returns a fault that verifiably kept a node's process from running throughout an
// interval, or nil.
func (s *copySamples) faultKeepingDown(n harness.NodeID, from, to time.Duration) *harness.Fault {
	for _, stop := range s.stops {
		if stop.From < from && to < stop.To && slices.Contains(stop.Nodes, n) {
			return stop.Fault
		}
	}
	return nil
}
