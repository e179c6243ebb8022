package episode

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis"
)

// A builder writes down the steps of one episode.
type builder struct {
	variant
	steps      []plannedStep
	separation *plannedFault // the first fault, while it separates nodes
	change     *plannedFault // a change of members, until it is healed
	isChanging bool          // the end of that change has yet to be awaited
	hook       *plannedFault // until it is healed
}

// A plannedStep is a [Step] whose fault has no nodes yet.
type plannedStep struct {
	action Action
	fault  *plannedFault
	round  harness.Round
}

type plannedFault struct {
	harness.Fault
	nodes group
}

func buildSteps(v variant) []plannedStep {
	b := &builder{variant: v}
	b.send(initialRound)

	switch {
	case v.first.isBrief:
		b.separation = b.inject(harness.Fault{Kind: v.first.kind}, side)
		b.send(briefRound)
	case v.first.separates():
		b.separation = b.inject(harness.Fault{Kind: v.first.kind}, side)
		b.send(earlyRound)
		b.awaitDetection()
		b.send(faultRound)
		if v.isAfter {
			b.reconnect()
		}
	case v.first.changesMembers():
		b.beginWithChange()
	case v.first.kind == nemesis.OperatorKind:
		b.beginWithHook()
	}

	v.second.add(b, v.nodes)
	b.reconnect()
	b.awaitChangeEnd()
	b.endHook()
	b.sendUnlessQuiet(healedRound)
	b.confirmChange()
	b.awaitDetection() // repair begins only then, and until then the final reads would be wasted
	return b.steps
}

func (b *builder) send(r harness.Round) {
	b.steps = append(b.steps, plannedStep{action: Send, round: r})
}

func (b *builder) awaitDetection() { b.steps = append(b.steps, plannedStep{action: AwaitDetection}) }

func (b *builder) heal(f *plannedFault) {
	b.steps = append(b.steps, plannedStep{action: Heal, fault: f})
}

func (b *builder) sendUnlessQuiet(r harness.Round) {
	if !b.isQuiet {
		b.send(r)
	}
}

func (b *builder) inject(f harness.Fault, nodes group) *plannedFault {
	if nodes == side {
		nodes = b.first.side
	}
	if f.Name == "" && f.Kind != nemesis.OperatorKind { // the store names its hooks
		f.Name = nodes.faultName(f.Kind, b.first.side)
	}

	planned := &plannedFault{f, nodes}
	b.steps = append(b.steps, plannedStep{action: Inject, fault: planned})
	return planned
}

func (b *builder) injectDiskFault(name string, d harness.DiskFault, nodes group) *plannedFault {
	return b.inject(harness.Fault{Kind: nemesis.DiskKind, Name: name, Disk: &d}, nodes)
}

// reconnect heals the first fault, and reports whether it was still active.
func (b *builder) reconnect() bool {
	wasActive := b.separation != nil
	if wasActive {
		b.heal(b.separation)
	}
	b.separation = nil
	return wasActive
}

// sendAfterRestart adds the requests to nodes that have just started.
func (b *builder) sendAfterRestart() {
	if b.separation != nil && !b.isQuiet { // a new process has yet to detect the first fault
		b.awaitDetection()
	}
	b.sendUnlessQuiet(faultRound)
}

// separateAgain repeats the first fault. The same nodes first get the time to hand off their hints.
// Other nodes are hit at once, while the first are still behind.
func separateAgain(nodes group) func(*builder, group) {
	return func(b *builder, _ group) {
		if nodes == side {
			b.awaitDetection()
		}
		b.separation = b.inject(harness.Fault{Kind: b.first.kind}, nodes)
		b.awaitDetection()
		b.sendUnlessQuiet(faultRound)
	}
}

// separate lets nodes miss writes, after the others have detected their absence.
func separate(kind string) func(*builder, group) {
	return func(b *builder, nodes group) {
		fault := b.inject(harness.Fault{Kind: kind}, nodes)
		b.awaitDetection()
		b.send(faultRound)
		b.heal(fault)
	}
}

func restart(kind string) func(*builder, group) {
	return func(b *builder, nodes group) {
		b.heal(b.inject(harness.Fault{Kind: kind}, nodes))
		b.sendAfterRestart()
	}
}

func startSkewed(offset time.Duration) func(*builder, group) {
	return func(b *builder, nodes group) {
		skew := b.inject(harness.Fault{Kind: nemesis.ClockKind, Name: "bump", Skew: &harness.Skew{Offset: offset}}, nodes)
		if b.separation == nil || b.first.kind != nemesis.KillKind || !nodes.overlapsSide() {
			b.heal(b.inject(harness.Fault{Kind: nemesis.KillKind}, nodes))
		}

		b.reconnect()
		b.awaitDetection()
		b.sendUnlessQuiet(faultRound)
		b.heal(skew)
	}
}

// useFaultyDisks adds the writes that meet a disk fault: those of clients, and those of handoff.
func (b *builder) useFaultyDisks() {
	b.send(faultRound)
	if b.reconnect() {
		b.awaitDetection()
	}
}

// failWrites kills the nodes together before their disks work again. Otherwise they could still save
// what they hold only in memory.
func (b *builder) failWrites(nodes group) {
	disk := b.injectDiskFault(harness.DiskWriteErrors, harness.DiskFault{WriteErrors: 1}, nodes)
	b.useFaultyDisks()

	kill := b.inject(harness.Fault{Kind: nemesis.KillKind}, nodes)
	b.heal(disk)
	b.heal(kill)
}

// fillDisks sends its last writes while the disks have room again, and the nodes have yet to
// restart. If they hold the hints for the side, the side stays away until then, so that hints
// follow those that were cut short.
func (b *builder) fillDisks(nodes group) {
	disk := b.injectDiskFault(harness.DiskFull, harness.DiskFault{Full: true}, nodes)
	if nodes.overlapsSide() {
		b.useFaultyDisks()
	} else {
		b.send(faultRound)
	}
	b.heal(disk)
	b.send(faultRound)
}

func (b *builder) wipe(nodes group) {
	b.heal(b.injectDiskFault(harness.DiskWipe, harness.DiskFault{Empty: true}, nodes))
	b.sendAfterRestart()
}

// rollBack copies the disk after the initial round, and puts that copy back now. A second such round
// gives the disk something to lose, even if the first fault keeps all later writes from it.
func (b *builder) rollBack(nodes group) {
	later := slices.Clone(b.steps[1:])
	b.steps = b.steps[:1]
	copied := b.injectDiskFault(harness.DiskRollback, harness.DiskFault{Old: true}, nodes)
	b.send(initialRound)
	b.steps = append(b.steps, later...)

	b.heal(copied)
	b.sendAfterRestart()
}
