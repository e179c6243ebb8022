package timeline

import (
	"cmp"
	"slices"
	"time"

	"cartwheel/harness"
)

// Faults are some or all faults of a run.
type Faults []Window

// Windows lists the faults that were injected, in order.
func Windows(h []harness.Op) Faults { return Attempts(h).injected() }

func (all Faults) injected() Faults {
	out := all.Where(Window.wasInjected)
	slices.SortStableFunc(out, func(a, b Window) int { return cmp.Compare(a.From, b.From) })
	return out
}

// Attempts lists the faults that were begun, in order. From is 0 if one was not injected.
func Attempts(h []harness.Op) (out Faults) {
	at := make(map[string]int)
	for i := range h {
		op := &h[i]
		if op.Process != harness.NemesisProcess || op.Fault == nil {
			continue
		}

		if _, known := at[op.Fault.ID]; !known {
			at[op.Fault.ID] = len(out)
			out = append(out, Window{
				Fault: *op.Fault, Begun: op.Time, InjectionEnded: Forever,
				LastConfirmedActive: Forever, To: Forever, Healing: Forever, Healed: Forever,
			})
		}
		out[at[op.Fault.ID]].addLine(op)
	}
	return out
}

// Where returns the faults that match.
func (all Faults) Where(match func(Window) bool) (found Faults) {
	for _, w := range all {
		if match(w) {
			found = append(found, w)
		}
	}
	return found
}

// With returns the faults that have any of some effects.
func (all Faults) With(effects harness.Effect) Faults {
	return all.Where(func(w Window) bool { return w.Fault.Does(effects) })
}

// Nodes returns the nodes that the faults name, sorted.
func (all Faults) Nodes() (nodes []harness.NodeID) {
	for _, w := range all {
		nodes = append(nodes, w.Fault.Nodes...)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// Around returns the faults that were active in an interval, or were healed at most recovery before it.
func (all Faults) Around(from, to, recovery time.Duration) Faults {
	return all.Where(func(w Window) bool { return w.Begun <= to && from-recovery <= w.Healed })
}

// IDs returns the faults' IDs. The result is never nil.
func (all Faults) IDs() []string {
	ids := make([]string, len(all))
	for i, w := range all {
		ids[i] = w.Fault.ID
	}
	return ids
}

// FirstBegun returns when the first fault began, or [Forever].
func (all Faults) FirstBegun() time.Duration {
	first := Forever
	for _, w := range all {
		first = min(first, w.Begun)
	}
	return first
}

// AreGone reports whether each fault [Window.IsGone].
func (all Faults) AreGone() bool {
	return !slices.ContainsFunc(all, func(w Window) bool { return !w.IsGone() })
}

// MayHaveLeftNodesSeparated reports whether a heal has failed, so that running nodes may still not
// reach each other.
func (all Faults) MayHaveLeftNodesSeparated() bool {
	separating := all.With(harness.BlocksLinks | harness.FreezesNodes | harness.RunsUserCode)
	return slices.ContainsFunc(separating, func(w Window) bool {
		return w.HealFailed && w.LastLine != nil && (w.LastLine.Evidence.Healed == 0 || w.showsAfterHeal())
	})
}

// MayHaveDisturbed reports whether another fault may have interfered with a change of members that
// belongs to the fault with this ID. A fault disturbs until recovery after its heal, unless it is itself
// a change of members, whose heal waits for the store.
func (all Faults) MayHaveDisturbed(change harness.MemberChange, id string, recovery time.Duration) bool {
	return slices.ContainsFunc(all, func(w Window) bool {
		healedBy, isChange := change.Began-recovery, w.Fault.Does(harness.ChangesMembers)
		if isChange {
			healedBy = change.Began
		}

		isOver := !w.HealFailed && !w.Fault.LeavesDamage() && w.Healed <= healedBy
		onlyWaited := isChange && !w.wasInjected()
		return w.Fault.ID != id && w.Begun < change.Ended && !isOver && !onlyWaited
	})
}

// LastHeal returns when the last heal ended, or 0 if there was no fault.
func (all Faults) LastHeal() (at time.Duration) {
	for _, w := range all {
		at = max(at, w.Healed)
	}
	return at
}

// ProvenStops returns the times in which kills verifiably kept their nodes from running. It leaves
// out the kills after which an orchestrator starts the node.
func (all Faults) ProvenStops() Spans {
	return all.With(harness.KillsNodes).Where(func(w Window) bool {
		return w.Fault.Point == nil && (w.Fault.Does(harness.DropsUnsynced) || !w.Fault.Does(harness.NeedsRealNodes))
	}).provenSpans()
}

// ProvenPartitions returns the times in which links were verifiably blocked.
func (all Faults) ProvenPartitions() Spans { return all.With(harness.BlocksLinks).provenSpans() }

func (all Faults) provenSpans() (spans Spans) {
	for _, w := range all.Where(Window.IsVerified) {
		spans = append(spans, Span{&w.Fault, w.InjectionEnded, w.Healing})
	}
	return spans
}
