package timeline

import (
	"slices"
	"time"

	"cartwheel/harness"
)

// A SteadyPeriod is a time in which the same faults were active, the store had had time to notice
// them, and it is clear which members could reach each other.
type SteadyPeriod struct {
	From, To time.Duration
	Faults   Faults // the active ones
	Members  []harness.NodeID
	Reach    *Reach

	// LastingFault is an earlier fault whose effects may outlast its heal, and so explain an outage, or
	// nil.
	LastingFault *harness.Fault
	AbsentNodes  []harness.NodeID // members that such faults may have taken out of service
}

// PeriodOptions say how long a store may take to react.
type PeriodOptions struct {
	Nodes    []harness.NodeID // the initial members
	From, To time.Duration    // the time in which clients ran
	Notice   time.Duration    // to detect a fault
	Recovery time.Duration    // to serve again after a heal
	Settle   time.Duration    // to be rid of the effects of a change of members
	// HaveServed reports whether all of some nodes served in an interval, which ends a recovery early.
	HaveServed func(nodes []harness.NodeID, from, to time.Duration) bool
}

// SteadyPeriods returns the steady periods in their order. There is none after a fault that went wrong.
func (all Faults) SteadyPeriods(o PeriodOptions) (periods []SteadyPeriod) {
	for _, w := range all {
		if w.LastLine == nil {
			continue
		}
		if e := w.LastLine.Evidence; len(e.Problems) > 0 && !e.Missed {
			o.To = min(o.To, w.Begun)
		}
	}

	steps, changes := all.Where(Window.wasInjected).withChangesAsSteps(), []time.Duration{0}
	for _, w := range steps {
		changes = append(changes, w.From, w.To)
	}
	slices.Sort(changes)

	for _, change := range slices.Compact(changes) {
		s := steps.periodAfter(change, all.membersAt(o.Nodes, change), o)
		if s.From >= s.To || slices.ContainsFunc(s.Faults, func(w Window) bool { return !w.IsStopOrSymmetricCut() }) {
			continue
		}
		s.Reach = newTimeline(s.Members, steps).During(s.From, s.To)

		// Where two nodes reach a third but not each other, no store says who must serve.
		isTangled := slices.ContainsFunc(s.Members, func(n harness.NodeID) bool { return !s.Reach.Isolated(n) })
		if !s.Reach.Uncertain && !isTangled {
			periods = append(periods, s)
		}
	}
	return periods
}

// periodAfter returns the period that follows the beginning or the end of a fault. It may be empty.
func (all Faults) periodAfter(change time.Duration, members []harness.NodeID, o PeriodOptions) SteadyPeriod {
	s := SteadyPeriod{From: max(change, o.From), To: o.To, Members: members}
	for _, w := range all {
		switch {
		case w.To <= change:
			s.noteLastingEffects(w, change-w.To < o.Settle)
			// A store serves throughout a change of members, and so needs no time to recover from it.
			if !w.isCompletedChange() && w.To+o.Recovery > s.From && !o.HaveServed(members, w.To, change) {
				s.From = w.To + o.Recovery
			}
		case w.From > change:
			s.To = min(s.To, w.Begun)
		default:
			s.From, s.To = max(s.From, w.From+o.Notice), min(s.To, w.LastConfirmedActive)
			s.Faults = append(s.Faults, w)
		}
	}
	return s
}

// noteLastingEffects takes a fault that had ended before the period.
func (s *SteadyPeriod) noteLastingEffects(w Window, isRecent bool) {
	f := w.Fault
	switch {
	case w.isCompletedChange():
		if isRecent { // a new member may still be catching up
			s.LastingFault = &f
		}
	case f.Does(harness.ChangesMembers) || LossOf(f) == LosesDisk:
		s.LastingFault = &f
		for _, n := range f.Nodes {
			if slices.Contains(s.Members, n) && !slices.Contains(s.AbsentNodes, n) {
				s.AbsentNodes = append(s.AbsentNodes, n)
			}
		}
	case f.Does(harness.SkewsClocks):
		s.LastingFault = &f
	}
}

// UnreachableFrom returns the members that a node cannot count on.
func (s SteadyPeriod) UnreachableFrom(n harness.NodeID) []harness.NodeID {
	return slices.DeleteFunc(slices.Clone(s.Members), func(m harness.NodeID) bool {
		return s.Reach.CanReach(n, m) && !slices.Contains(s.AbsentNodes, m)
	})
}

// CanServe reports whether a node is a member that runs, and that clients reach.
func (s SteadyPeriod) CanServe(n harness.NodeID) bool {
	return slices.Contains(s.Members, n) && !slices.Contains(s.AbsentNodes, n) && s.Reach.isServing(n)
}

// IsStopOrSymmetricCut reports whether a fault only stops nodes, or blocks links in both directions.
func (w Window) IsStopOrSymmetricCut() bool {
	isOneWay := func(l harness.Link) bool {
		return !slices.Contains(w.Fault.Links, harness.Link{From: l.To, To: l.From})
	}
	return w.Fault.Does(harness.BlocksLinks|harness.FreezesNodes|harness.KillsNodes) &&
		!slices.ContainsFunc(w.Fault.Links, isOneWay)
}
