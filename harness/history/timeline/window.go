package timeline

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
)

// Forever is the end time of a fault that was never healed.
const Forever = time.Duration(math.MaxInt64)

// The values of Op.Action in the nemesis's history lines.
const (
	Inject = "inject"
	Heal   = "heal"
)

// A Window is the interval in which a fault was active.
type Window struct {
	Fault harness.Fault
	Begun time.Duration // when the nemesis began to inject it
	From  time.Duration // when it was fully active
	// when the nemesis finished its injection, or [Forever]
	InjectionEnded  time.Duration
	InjectionFailed bool
	// LastConfirmedActive is the last time at which the fault is known to have been fully active:
	// when healing began, or a later probe that confirmed it.
	LastConfirmedActive time.Duration
	To                  time.Duration // when it was healed

	// when the nemesis began and finished its heal, or [Forever]
	Healing, Healed time.Duration
	HealFailed      bool
	Evidence        harness.Evidence // of the injection; zero if that failed
	LastLine        *harness.Op      // the last one with evidence, or nil; it points into the history

	Impaired map[harness.NodeID]harness.Condition // of an intervention: see [harness.Evidence]
}

// addLine takes the fault's next history line.
func (w *Window) addLine(op *harness.Op) {
	e := op.Evidence
	if e != nil {
		w.LastLine = op
	}
	if w.From == 0 && op.Kind != harness.Invoke && e != nil && e.Injected > 0 {
		w.Fault, w.Evidence = *op.Fault, *e
		w.Begun, w.From = min(w.Begun, e.Injected), e.Injected // an eviction is recorded late
	}

	switch {
	case op.Action != Heal && op.Kind == harness.Invoke:
	case op.Action != Heal:
		w.InjectionEnded, w.InjectionFailed = op.Time, op.Kind != harness.OK
	case op.Kind == harness.Invoke:
		w.Healing, w.LastConfirmedActive, w.Fault.Then = op.Time, op.Time, op.Fault.Then
	default:
		w.Healed, w.To, w.HealFailed = op.Time, op.Time, op.Kind != harness.OK
		if e != nil && e.Healed > 0 {
			w.To, w.Impaired = e.Healed, e.Impaired
			w.LastConfirmedActive = max(w.LastConfirmedActive, lastConfirmedAt(*e))
		}
	}
}

func (w Window) wasInjected() bool { return w.From != 0 }

// IsVerified reports whether the fault verifiably took effect, and was healed.
func (w Window) IsVerified() bool {
	return w.Healed < Forever && w.LastLine != nil && w.LastLine.Evidence.IsVerified()
}

// IsGone reports whether the fault was verifiably healed, or had nothing to affect.
func (w Window) IsGone() bool {
	return w.IsVerified() || w.LastLine != nil && w.LastLine.Evidence.Missed && len(w.LastLine.Evidence.Problems) == 1
}

// showsAfterHeal reports whether a probe has found the fault's effect after its heal.
func (w Window) showsAfterHeal() bool {
	return w.LastLine != nil && slices.ContainsFunc(w.LastLine.Evidence.Probes, func(p harness.Probe) bool {
		return p.When == "after" && p.Got != p.Want
	})
}

// End returns when the heal ended, or [Forever] if the fault may have outlasted it.
func (w Window) End() time.Duration {
	if w.HealFailed && !w.IsGone() {
		return Forever
	}
	return w.Healed
}

// lastConfirmedAt returns the time of the last probe that confirmed the fault before it was healed.
// It returns 0 if there was no probe, or if one found the fault partly gone. On a busy machine,
// probing takes seconds.
func lastConfirmedAt(e harness.Evidence) (at time.Duration) {
	for _, p := range e.Probes {
		if p.When == "during" && p.Got != p.Want {
			return 0
		}
		if p.When == "during" {
			at = max(at, p.Time)
		}
	}
	return min(at, e.Healed)
}

// NodesIn returns the nodes that an intervention has left in one of the conditions, sorted.
func (w Window) NodesIn(conditions ...harness.Condition) []harness.NodeID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(w.Impaired)), func(n harness.NodeID) bool {
		return !slices.Contains(conditions, w.Impaired[n])
	})
}

// Overlaps reports whether the fault was active at any time in the interval.
func (w Window) Overlaps(from, to time.Duration) bool { return w.From <= to && from <= w.To }

// slowInjectionThreshold is the duration from which a description gives both ends of an injection.
const slowInjectionThreshold = 10 * time.Millisecond

// String describes the fault, the affected nodes and links, and its times.
func (w Window) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s (%s", w.Fault.ID, story.Fault(w.Fault))
	if len(w.Fault.Nodes) > 0 {
		fmt.Fprintf(&b, " of %s", story.Nodes(w.Fault.Nodes))
	}
	if w.Fault.Point != nil {
		fmt.Fprintf(&b, ", %s", w.Fault.Point)
	}
	if len(w.Fault.Links) > 0 {
		fmt.Fprintf(&b, ", cutting %s", story.Links(w.Fault.Links))
	}

	if w.Evidence.Injected-w.Evidence.Began() < slowInjectionThreshold {
		fmt.Fprintf(&b, ") from %s", story.Time(w.From))
	} else {
		fmt.Fprintf(&b, ") from %s (verified at %s)", story.Time(w.Evidence.Began()), story.Time(w.From))
	}
	if w.To < Forever {
		fmt.Fprintf(&b, " to %s", story.Time(w.To))
	}
	return b.String()
}

// Minority returns the smaller side of a fault that splits the cluster in two and blocks both
// directions. It returns nil for any other fault.
func Minority(f harness.Fault, all []harness.NodeID) []harness.NodeID {
	if len(f.Nodes) == 0 || len(f.Links) == 0 {
		return nil
	}

	var rest []harness.NodeID
	for _, n := range all {
		if !slices.Contains(f.Nodes, n) {
			rest = append(rest, n)
		}
	}
	if len(rest) == len(f.Nodes) || len(rest) == 0 {
		return nil
	}

	for _, a := range f.Nodes {
		for _, b := range rest {
			if !slices.Contains(f.Links, harness.Link{From: a, To: b}) ||
				!slices.Contains(f.Links, harness.Link{From: b, To: a}) {
				return nil
			}
		}
	}

	if len(f.Nodes) < len(rest) {
		return f.Nodes
	}
	return rest
}

// InitialNodes returns the sorted nodes that clients contacted or that faults name. These are the
// nodes that the cluster started with.
func InitialNodes(h []harness.Op) []harness.NodeID { return mentionedNodes(h, false) }

// NodesOf lists every node that a history names, sorted.
func NodesOf(h []harness.Op) []harness.NodeID { return mentionedNodes(h, true) }

func mentionedNodes(h []harness.Op, inReplies bool) []harness.NodeID {
	seen := make(map[harness.NodeID]bool)
	for i := range h {
		op := &h[i]
		seen[op.Node] = true
		if op.Fault != nil {
			for _, n := range op.Fault.Nodes {
				seen[n] = true
			}
			for _, l := range op.Fault.Links {
				seen[l.From], seen[l.To] = true, true
			}
		}
		if op.Meta != nil && inReplies {
			for _, r := range op.Meta.Replies {
				seen[r.Node] = true
			}
		}
	}

	delete(seen, "")
	delete(seen, harness.Clients)
	return slices.Sorted(maps.Keys(seen))
}

// mayFailRequests reports whether a fault can make requests fail. Clock skew cannot, because
// timeouts do not use the wall clock.
func (v Window) mayFailRequests() bool { return !v.Fault.Does(harness.SkewsClocks) }

// outlastsHeal reports whether a fault can have effects after it is healed, as corrupted bytes do
// until a node finds them.
func (v Window) outlastsHeal() bool { return v.Fault.Disk != nil && v.Fault.Disk.Damages() }
