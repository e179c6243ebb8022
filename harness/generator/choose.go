package generator

import (
	"slices"
	"time"

	"cartwheel/harness"
)

// Mix offers operations of its children at random. All children are equally likely; pass one twice
// to make it twice as likely. A child that has no operation now does not delay the others. Mix is
// done when all children are.
func Mix(children ...harness.Generator) harness.Generator {
	return mixGenerator{slices.Clone(children)}
}

type mixGenerator struct {
	children []harness.Generator
}

func (g mixGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	left := slices.Clone(g.children)
	var best earliestDraw
	var done []int
	for _, i := range c.Rand.Perm(len(g.children)) {
		d, next := g.children[i].Next(c)
		if d.State == harness.Done {
			done = append(done, i)
			continue
		}
		if d.State == harness.Pending {
			left[i] = next
		}
		if best.consider(c, i, d, next); best.isDueNow(c) {
			break
		}
	}

	if !best.found {
		return harness.Draw{State: harness.Done}, mixGenerator{}
	}
	if best.draw.State == harness.Ready {
		left[best.child] = best.next
	}
	return best.draw, mixGenerator{withoutIndexes(left, done)}
}

func (g mixGenerator) Update(c harness.GenContext, op harness.Op) harness.Generator {
	children := make([]harness.Generator, len(g.children))
	for i, child := range g.children {
		children[i] = child.Update(c, op)
	}
	return mixGenerator{children}
}

// An earliestDraw is the earliest of the draws of several children.
type earliestDraw struct {
	found bool
	child int
	draw  harness.Draw
	next  harness.Generator
}

// consider considers a Ready or Pending draw. If two are equally early, the first wins.
func (e *earliestDraw) consider(c harness.GenContext, child int, d harness.Draw, next harness.Generator) {
	if !e.found || isDueBefore(c, d, e.draw) {
		*e = earliestDraw{true, child, d, next}
	}
}

// isDueNow reports whether the answer can begin at once, so that no other can be earlier.
func (e *earliestDraw) isDueNow(c harness.GenContext) bool {
	return e.found && e.draw.State == harness.Ready && e.draw.At <= c.Time
}

// isDueBefore reports whether draw a is due before b. A Pending draw without a time comes last.
func isDueBefore(c harness.GenContext, a, b harness.Draw) bool {
	at, bt := wakeTime(c, a), wakeTime(c, b)
	if at == bt {
		return a.State == harness.Ready && b.State == harness.Pending
	}
	return at < bt
}

func wakeTime(c harness.GenContext, d harness.Draw) time.Duration {
	if d.State == harness.Pending && d.At <= c.Time {
		return 1<<63 - 1 // only a completion can change it
	}
	return dueTime(c, d)
}

// withoutIndexes removes the elements at the given positions.
func withoutIndexes(gs []harness.Generator, positions []int) []harness.Generator {
	if len(positions) == 0 {
		return gs
	}
	kept := gs[:0]
	for i, g := range gs {
		if !slices.Contains(positions, i) {
			kept = append(kept, g)
		}
	}
	return kept
}
