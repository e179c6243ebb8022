package property

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/history/timeline"
)

// A faultPeriod is a fault from the start of its injection to the end of its healing. Unlike a
// [timeline.Window] it exists even if the injection failed, because a failed injection may have had
// effects.
type faultPeriod struct {
	harness.Fault
	from, to         time.Duration
	injected, healed time.Duration // if verified, the fault was fully active between these times
	verified         bool
}

func (p *faultPeriod) affects(n harness.NodeID) bool {
	return len(p.Nodes) == 0 && p.Spare == "" || p.Spare == n || slices.Contains(p.Nodes, n)
}

// losesDataLater reports whether the fault causes a loss that may show long after its healing.
func (p *faultPeriod) losesDataLater() bool {
	return p.Disk != nil && p.Disk.Damages() || p.RewindsDisk()
}

// A rebalancePeriod is the injection or the healing of a membership change, in which keys get other
// owners. A move that failed never ends.
type rebalancePeriod struct {
	*harness.Fault
	from, to time.Duration
}

func (s *copySamples) noteFaults(h []harness.Op) {
	s.states = nodestate.FromHistory(h)
	faults, moves := make(map[string]int), make(map[string]int) // indices in s.faults and s.moves
	for i := range h {
		op := &h[i]
		if op.Process != harness.NemesisProcess || op.Fault == nil {
			continue
		}

		f, begins := op.Fault, op.Kind == harness.Invoke
		if _, known := faults[f.ID]; !known {
			faults[f.ID] = len(s.faults)
			s.faults = append(s.faults, &faultPeriod{Fault: *f, from: op.Time, to: timeline.Forever})
		}

		switch p := s.faults[faults[f.ID]]; {
		case op.Action != timeline.Heal:
			p.injected = op.Time
			if e := op.Evidence; e != nil && e.Injected > 0 { // an eviction is recorded late
				p.from = min(p.from, e.Injected)
			}
		case begins:
			p.healed = op.Time
		default:
			p.to, p.verified = op.Time, op.Evidence != nil && op.Evidence.IsVerified()
		}

		if f.Spare != "" && !slices.Contains(s.nodes, f.Spare) {
			s.nodes = append(s.nodes, f.Spare)
		}

		switch at, known := moves[f.ID]; {
		case begins && f.Does(harness.ChangesMembers):
			moves[f.ID] = len(s.moves)
			s.moves = append(s.moves, rebalancePeriod{f, op.Time, timeline.Forever})
		case known && op.Kind == harness.OK:
			s.moves[at].to = op.Time
		}
	}

	s.restarts = s.faultsWithEffects(harness.MayRestart | harness.RunsTask)
	s.kills = s.faultsWithEffects(harness.KillsNodes)
	s.skews = s.faultsWithEffects(harness.SkewsClocks)
	s.scripts = s.faultsWithEffects(harness.RunsUserCode)
	s.dataLosses = slices.DeleteFunc(slices.Clone(s.faults), func(p *faultPeriod) bool {
		return !p.losesDataLater() && !p.Does(harness.RunsUserCode|harness.ChangesMembers)
	})
}

func (s *copySamples) faultsWithEffects(effects harness.Effect) []*faultPeriod {
	return slices.DeleteFunc(slices.Clone(s.faults), func(p *faultPeriod) bool { return !p.Does(effects) })
}

func (s *copySamples) changesMembers() bool { return len(s.moves) > 0 }

func (s *copySamples) rebalancesBetween(from, to time.Duration) (moves []rebalancePeriod) {
	for _, p := range s.moves {
		if p.from <= to && from <= p.to {
			moves = append(moves, p)
		}
	}
	return moves
}

// mayLoseData reports whether a fault allows even a durable node to lose data in an interval.
func (s *copySamples) mayLoseData(n harness.NodeID, from, to time.Duration) bool {
	return slices.ContainsFunc(s.dataLosses, func(p *faultPeriod) bool {
		// A store that claims nothing about replication may have a primary. If the primary loses
		// data, the other nodes copy that loss, so a fault on any node counts.
		concerned := p.affects(n) || !s.claimsReplication()
		switch {
		case p.from > to:
			return false
		case p.losesDataLater():
			return concerned
		}
		return from <= p.to && (p.Does(harness.RunsUserCode) || concerned && p.Does(harness.ChangesMembers))
	})
}

// restartingFaults returns the faults that may have restarted a node in an interval. An administrative
// task may restart a node, too.
func (s *copySamples) restartingFaults(n harness.NodeID, from, to time.Duration) (all []*faultPeriod) {
	for _, p := range s.restarts {
		if p.from <= to && from <= p.to && p.affects(n) {
			all = append(all, p)
		}
	}
	return all
}

// isUndisturbed reports whether no fault and no move can have taken data from a node in an
// interval.
func (s *copySamples) isUndisturbed(n harness.NodeID, from, to time.Duration) bool {
	return !s.mayLoseData(n, from, to) && s.restartingFaults(n, from, to) == nil &&
		len(s.rebalancesBetween(from, to)) == 0
}

// faultKeepingDown returns a fault that verifiably kept a node's process from running throughout an
// interval, or nil. It omits the kills after which an orchestrator starts the node.
func (s *copySamples) faultKeepingDown(n harness.NodeID, from, to time.Duration) *faultPeriod {
	for _, p := range s.kills {
		if p.verified && p.injected < from && to < p.healed && slices.Contains(p.Nodes, n) && p.Point == nil &&
			(p.Does(harness.DropsUnsynced) || !p.Does(harness.NeedsRealNodes)) {
			return p
		}
	}
	return nil
}

// hadClockFaultBy reports whether a fault has set a clock before a time. A healed fault counts too,
// because its effect lives on in logical clocks and in timestamps that lie in the future.
func (s *copySamples) hadClockFaultBy(at time.Duration) bool {
	return slices.ContainsFunc(s.skews, func(p *faultPeriod) bool { return p.from <= at })
}

// hadScriptFault reports whether a user's own fault was active in an interval. Such a fault may
// have done anything in that time, such as setting a clock.
func (s *copySamples) hadScriptFault(from, to time.Duration) bool {
	return slices.ContainsFunc(s.scripts, func(p *faultPeriod) bool { return p.from <= to && from <= p.to })
}
