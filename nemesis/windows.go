package nemesis

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/optional"
)

var (
	_ optional.CommandWatcher = (*composedNemesis)(nil)
	_ optional.CommandWatcher = (*supportedNemeses)(nil)
)

// A window is a time in which a store moves data: while a node joins or leaves, while a hook runs,
// and when a node has returned and gets what it has missed.

const (
	// windowLeadTime is how long before a fault is healed another begins to wait for the effects.
	windowLeadTime = 100 * time.Millisecond
	// The longest waits for a command, which may first need a new machine, and for an event.
	commandWaitMax, eventWaitMax = time.Minute, 4 * time.Second
)

// timeAfterWindow returns the time that a kind's turn keeps for the faults that are aimed at its
// end. It is 0 if no data moves because of that kind.
func (t Turns) timeAfterWindow(kind string) time.Duration {
	returns := (kind == KillKind || kind == PartitionKind) && len(t.Events) > 0
	if t.Windows && (kind == MembershipKind || kind == OperatorKind || returns) {
		return 1500 * time.Millisecond
	}
	return 0
}

// timeBeforeWindow returns how long before a kind's window a node is taken away, see
// [Turns.laggingMemberFault].
func (t Turns) timeBeforeWindow(kind string) time.Duration {
	if t.Windows && kind == MembershipKind {
		return t.TimeLimits.Notice + 4*time.Second
	}
	return 0
}

// The faults that take one node away.
var killOne, isolateOne = faultName{KillKind, "one"}, faultName{PartitionKind, "isolate"}

// hasNoOwnTurn reports whether a nemesis has no turn of its own, see [Turns.Changes].
func (t Turns) hasNoOwnTurn(title string) bool {
	aimed := []faultName{killOne, isolateOne, {PacketKind, resetName}, {PacketKind, "slow"}}
	kind, names, _ := strings.Cut(title, "=")
	for name := range strings.SplitSeq(names, "+") {
		if !slices.Contains(aimed, faultName{kind, name}) {
			return false
		}
	}
	return t.Windows && t.Changes
}

// durationSpanningChange returns how long a fault lasts from the start of a membership change. Data
// may move seconds after the command.
func (t Turns) durationSpanningChange(r *rand.Rand) time.Duration {
	return t.TimeLimits.Notice + randomDuration(r, 5*time.Second, 8*time.Second)
}

// laggingMemberFault returns a fault that keeps an old member away from before a change until its
// data has moved, or nil. A new owner that lacks a key is outvoted, unless an old one has missed
// that key as well. The caller delays the change by lead.
func (t Turns) laggingMemberFault(
	r *rand.Rand, change harness.Fault, nodes []harness.NodeID, samples []harness.Fault, lead time.Duration,
) *harness.Fault {
	const least = 4 // nodes; a smaller cluster would stop serving under the aimed fault
	if lead == 0 || len(nodes) < least {
		return nil
	}

	// A restarted node stays behind for longer, because the timers of its repair begin again.
	samples = faultsNotTargeting(samples, change.Nodes)
	f, ok := drawSampleByName(r, samples, killOne)
	if !ok || r.IntN(4) == 0 {
		f, ok = drawSampleByName(r, samples, killOne, isolateOne)
	}
	if !ok {
		return nil
	}

	f.Start = change.Start
	f.Stop = lead + min(change.Start+t.durationSpanningChange(r), change.Stop-windowLeadTime)
	return &f
}

// faultsNotTargeting returns the samples that are not aimed at exactly these nodes.
func faultsNotTargeting(samples []harness.Fault, nodes []harness.NodeID) []harness.Fault {
	return slices.DeleteFunc(slices.Clone(samples), func(f harness.Fault) bool {
		return len(nodes) > 0 && slices.Equal(f.Nodes, nodes)
	})
}

// planWindowFaults returns faults of some length for the windows that a fault opens, and behind if
// there is one. It chooses among samples, so that a run has only the faults that were asked for.
func (t Turns) planWindowFaults(
	r *rand.Rand, opener harness.Fault, behind *harness.Fault, samples []harness.Fault, length time.Duration,
) (aimed []harness.Fault) {
	// A trigger chooses the node that joins or leaves, so the samples stand for the others.
	if opener.Kind == MembershipKind {
		samples = faultsNotTargeting(samples, opener.Nodes)
	}
	if behind != nil {
		aimed = append(aimed, *behind)
		samples = faultsNotTargeting(samples, behind.Nodes)
	}

	choose := func(names ...faultName) (harness.Fault, bool) {
		return drawSampleByName(r, samples, names...)
	}
	starts := []time.Duration{max(opener.Start, opener.Stop-windowLeadTime)}
	switch opener.Kind {
	case OperatorKind:
		starts[0] = opener.Start
	case MembershipKind: // data moves when the change is made, and when it is reverted
		starts = append(starts, opener.Start)
		slow, ok := choose(faultName{PacketKind, "slow"}, faultName{PacketKind, "narrow"})
		if ok && r.IntN(2) == 0 {
			slow.Start, slow.Stop = opener.Start, opener.Stop+length
			if opener.Spare != "" && r.IntN(2) == 0 { // only the links of the receiver
				slow.On = &harness.Trigger{During: opener.Kind, Within: commandWaitMax, SameNode: true}
			}
			aimed = append(aimed, slow)
		}
	}

	spanning := func(sameNode bool) *harness.Trigger {
		return &harness.Trigger{
			During: MembershipKind, Within: commandWaitMax, SameNode: sameNode, Lasts: t.durationSpanningChange(r),
		}
	}

	away, outages := r.IntN(len(starts)), []faultName{killOne, isolateOne}
	// A node that is cut off goes on serving with the old ring, which one that is down does not.
	if _, can := choose(isolateOne); can && behind != nil && behind.Kind == KillKind {
		away, outages = 0, []faultName{isolateOne}
	}

	for i, start := range starts {
		f, ok := choose(killOne, isolateOne, faultName{PacketKind, resetName})
		f.On = t.randomTrigger(r, opener)
		early := behind != nil && start == opener.Start // a member is away already
		resets, canReset := choose(faultName{PacketKind, resetName})
		switch outage, possible := choose(outages...); {
		case !ok:
			continue
		case early && canReset:
			// This breaks the transfers of every sender, also those that wait for that member.
			f = resets
			f.On = spanning(true)
			f.On.Lasts += t.durationSpanningChange(r)
		case possible && opener.Kind == MembershipKind && i == away && !early:
			f = outage
			f.On = spanning(false)
		case f.Shape != nil && f.On.During == MembershipKind:
			f.On = spanning(f.On.SameNode)
		}

		f.Start, f.Stop = start, start+length
		aimed = append(aimed, f)
	}
	return aimed
}

// randomTrigger draws a condition in the window of a fault. The node that meets it sends or
// receives the data, and any other may be its peer.
func (t Turns) randomTrigger(r *rand.Rand, opener harness.Fault) *harness.Trigger {
	trigger := &harness.Trigger{SameNode: r.IntN(3) > 0}
	commanded := opener.Does(harness.ChangesMembers | harness.RunsTask)
	if commanded && (len(t.Events) == 0 || r.IntN(4) > 0) {
		trigger.During, trigger.Within = opener.Kind, commandWaitMax
		trigger.Delay = 5 * time.Millisecond << r.IntN(5) // a command takes a moment to reach the store
		if opener.Kind == MembershipKind {
			trigger.Delay *= 20
		}
		return trigger
	}
	trigger.Event, trigger.Within = t.Events[r.IntN(len(t.Events))], t.TimeLimits.Notice+eventWaitMax
	return trigger
}

// Running returns the node that is joining or leaving, or on which a hook runs, or else "". kind is
// that of a [harness.Trigger].
func (c *composedNemesis) Running(kind string) harness.NodeID {
	stored, _ := c.reg.running.Load(kind)
	n, _ := stored.(harness.NodeID)
	return n
}

// Running asks the nemeses that the cluster supports.
func (s *supportedNemeses) Running(kind string) harness.NodeID {
	if c, ok := s.Nemesis.(*composedNemesis); ok {
		return c.Running(kind)
	}
	return ""
}
