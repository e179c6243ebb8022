package episode

import (
	"cartwheel/harness"
	"cartwheel/nemesis"
)

// The steps of changes of members and of hooks. Their injection ends when they are under way, and a
// later step waits for their end.

func (b *builder) beginChange(name string, nodes group) {
	if name == joinName {
		nodes = noNodes
	}
	fault := harness.Fault{Kind: nemesis.MembershipKind, Name: name, Then: harness.ChangeStays}
	b.change, b.isChanging = b.inject(fault, nodes), true
}

func (b *builder) sendUntilEnd() {
	b.steps = append(b.steps, plannedStep{action: SendUntilEnd, round: changeRound})
}

func (b *builder) awaitChangeEnd() {
	if b.isChanging {
		b.sendUntilEnd()
	}
	b.isChanging = false
}

// confirmChange heals the change, which verifies that all nodes know of it. That takes a while, so
// it must not come between the end of the change and a fault that is aimed at the end.
func (b *builder) confirmChange() {
	if b.change != nil {
		b.heal(b.change)
	}
	b.change = nil
}

func (b *builder) beginWithChange() {
	b.beginChange(b.first.name, side)
	if !b.isAfter {
		b.send(earlyRound)
		return
	}

	b.awaitChangeEnd()
	if b.second.needsStableMembers() {
		b.confirmChange()
	}
}

// change begins a change as the second fault. A store may put it off until the first fault is
// healed.
func change(name string) func(*builder, group) {
	return func(b *builder, nodes group) {
		b.beginChange(name, nodes)
		if b.separation != nil {
			b.send(earlyRound)
		}
	}
}

// undoChange moves the keys back, after some were deleted and their tombstones were collected. An
// old owner that has kept its copies then brings them back.
func (b *builder) undoChange(group) {
	b.send(faultRound)
	b.steps = append(b.steps, plannedStep{action: AwaitTombstones})
	b.change.Then = harness.ChangeIsUndone
	b.confirmChange()
}

func (b *builder) beginWithHook() {
	b.runHook(side)
	if b.isAfter {
		b.endHook()
	}
}

func (b *builder) runHook(nodes group) {
	b.hook = b.inject(harness.Fault{Kind: nemesis.OperatorKind}, nodes)
	b.send(earlyRound)
}

// endHook waits for the hook. Its effect may last until its undo, so a full round comes before
// that.
func (b *builder) endHook() {
	if b.hook == nil {
		return
	}
	b.sendUntilEnd()
	b.send(faultRound)
	b.heal(b.hook)
	b.hook = nil
}
