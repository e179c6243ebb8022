package property

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/timeline"
	"cartwheel/internal/checker/nodestate"
)

// A disturbance is a fault from the start of its injection to the end of its healing. Unlike a
// [timeline.Window] it exists even if the injection failed, because a failed injection may have had
// effects.
type disturbance struct {
	harness.Fault
	from, to         time.Duration
	injected, healed time.Duration // if verified, the fault was fully active between these times
	verified         bool
}

func (d disturbance) affects(n harness.NodeID) bool {
	return len(d.Nodes) == 0 && d.Spare == "" || d.Spare == n || slices.Contains(d.Nodes, n)
}

// A move is the injection or the healing of a membership change, in which keys get other owners. A
// move that failed never ends.
type move struct {
	*harness.Fault
	from, to time.Duration
}

func (s *samples) noteFaults(h []harness.Op) {
	s.states = nodestate.Of(h)
	faults, moves := make(map[string]int), make(map[string]int) // indices in s.faults and s.moves
	for i := range h {
		op := &h[i]
		if op.Process != harness.NemesisProcess || op.Fault == nil {
			continue
		}
		f, begins := op.Fault, op.Kind == harness.Invoke
		if _, known := faults[f.ID]; !known {
			faults[f.ID] = len(s.faults)
			s.faults = append(s.faults, disturbance{Fault: *f, from: op.Time, to: timeline.Forever})
		}
		switch d := &s.faults[faults[f.ID]]; {
		case op.Action != timeline.Heal:
			d.injected = op.Time
			if e := op.Evidence; e != nil && e.Injected > 0 { // an eviction is recorded late
				d.from = min(d.from, e.Injected)
			}
		case begins:
			d.healed = op.Time
		default:
			d.to, d.verified = op.Time, op.Evidence != nil && op.Evidence.Proven()
		}
		if f.Spare != "" && !slices.Contains(s.nodes, f.Spare) {
			s.nodes = append(s.nodes, f.Spare)
		}
		switch at, known := moves[f.ID]; {
		case begins && f.Does(harness.ChangesMembers):
			moves[f.ID] = len(s.moves)
			s.moves = append(s.moves, move{f, op.Time, timeline.Forever})
		case known && op.Kind == harness.OK:
			s.moves[at].to = op.Time
		}
	}
}

func (s *samples) changesMembers() bool { return len(s.moves) > 0 }

func (s *samples) movesIn(from, to time.Duration) (moves []move) {
	for _, m := range s.moves {
		if m.from <= to && from <= m.to {
			moves = append(moves, m)
		}
	}
	return moves
}

// mayLose reports whether a fault allows even a durable node to lose data in an interval.
func (s *samples) mayLose(n harness.NodeID, from, to time.Duration) bool {
	return slices.ContainsFunc(s.faults, func(d disturbance) bool {
		// A store that claims nothing about replication may have a primary. If the primary loses
		// data, the other nodes copy that loss, so a fault on any node counts.
		concerned := d.affects(n) || !s.claimsReplication()
		switch {
		case d.from > to:
			return false
		case d.Disk != nil && d.Disk.Damages(), d.RewindsDisk(): // the loss may show much later
			return concerned
		}
		return from <= d.to && (d.Does(harness.RunsUserCode) ||
			concerned && d.Does(harness.ChangesMembers))
	})
}

// restart returns the first fault that may have restarted a node in an interval, or nil. An
// administrative task may restart a node, too.
func (s *samples) restart(n harness.NodeID, from, to time.Duration) *disturbance {
	for i := range s.faults {
		d := &s.faults[i]
		if d.from <= to && from <= d.to && d.affects(n) &&
			d.Does(harness.MayRestart|harness.RunsTask) {
			return d
		}
	}
	return nil
}

// undisturbed reports whether no fault and no move can have taken data from a node in an interval.
func (s *samples) undisturbed(n harness.NodeID, from, to time.Duration) bool {
	return !s.mayLose(n, from, to) && s.restart(n, from, to) == nil && len(s.movesIn(from, to)) == 0
}

// dead returns a fault that verifiably kept a node's process from running throughout an interval,
// or nil. It omits the kills after which an orchestrator starts the node.
func (s *samples) dead(n harness.NodeID, from, to time.Duration) *disturbance {
	for i := range s.faults {
		d := &s.faults[i]
		if d.verified && d.injected < from && to < d.healed && slices.Contains(d.Nodes, n) &&
			d.Does(harness.KillsNodes) && d.Point == nil &&
			(d.Does(harness.DropsUnsynced) || !d.Does(harness.NeedsRealNodes)) {
			return d
		}
	}
	return nil
}

// skewed reports whether a fault has set a clock before a time. A healed fault counts too, because
// its effect lives on in logical clocks and in timestamps that lie in the future.
func (s *samples) skewed(at time.Duration) bool {
	return slices.ContainsFunc(s.faults, func(d disturbance) bool {
		return d.from <= at && d.Does(harness.SkewsClocks)
	})
}

// scripted reports whether a user's own fault was active in an interval. Such a fault may have done
// anything in that time, such as setting a clock.
func (s *samples) scripted(from, to time.Duration) bool {
	return slices.ContainsFunc(s.faults, func(d disturbance) bool {
		return d.from <= to && from <= d.to && d.Does(harness.RunsUserCode)
	})
}
