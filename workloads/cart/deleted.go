package cart

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker"
)

const (
	cartsAtRest = 20 // many, because most of them rest
	cartsKept   = 30 // more where the end shows what was written anew
	// longest time for which a cart is left alone after a check-out
	restMax = 15 * time.Second
	// most check-outs of a cart before another replaces it
	livesMax       = 3
	emptyCartsInto = 6 // one in this many writes deletes the cart
	// part of the load after which no cart is emptied, so that what was written anew stays
	keepAfter = 0.75
	// operations a second on carts that rest; few, because collecting tombstones takes time
	deletedRate = 25

	// collectEvery is the time between two searches for tombstones. It is much shorter than the
	// rest of a cart. So most carts are written again after their tombstone was collected, and
	// some during the collection.
	collectEvery = 2 * time.Second
)

// Deleted returns the cart on a store that collects tombstones as soon as possible. Clients delete
// whole carts, leave them alone for a while, and then fill them again or never use them again.
// Deleted items must not come back, and new ones must not be lost.
func Deleted() harness.Workload {
	w := deleting("cart-deleted",
		"carts deleted as a whole and written anew while tombstones are collected: what was deleted stays so")
	w.Generator = func(s harness.Setup) harness.Generator {
		return shopping(s, shop{rests: true, keeps: time.Duration(keepAfter * float64(s.Time))})
	}
	w.Events = append(w.Events, checker.SiblingsMerged(), checker.WrittenAfterCollection())
	return w
}

// DeletedUnhinted returns the same on a store that stores no hints. An owner that was away learns
// of a delete only by anti-entropy. So nodes must ask this owner before they drop the tombstone.
func DeletedUnhinted() harness.Workload {
	w := deleting("cart-deleted-full",
		"the same without room for hints: tombstones must wait for owners that were away")
	w.Store.HintBytes = 1
	w.Events = []harness.Event{checker.TombstoneCollected()}
	return w
}

// DeletedLate returns the same on a store that delivers hints slowly. Many hints are older than a
// delete that all owners already know from anti-entropy. So nodes must ask all members for such
// hints before they drop the tombstone.
func DeletedLate() harness.Workload {
	w := deleting("cart-deleted-late",
		"the same with slow hints: tombstones must wait for those that are older")
	w.Store.HintRate = lateRate
	return w
}

func deleting(name, doc string) harness.Workload {
	w := Workload()
	w.Name, w.Doc = name, doc
	w.Store.TombstoneInterval = collectEvery
	w.Generator = func(s harness.Setup) harness.Generator { return shopping(s, shop{rests: true}) }
	w.Checkers = w.IfCollected
	w.Events = []harness.Event{checker.Hinted(), checker.TombstoneCollected()}
	return w
}

// checksOut reports whether the next write is a check-out.
func (g shop) checksOut(c harness.GenContext) bool {
	switch {
	case !g.rests:
		return c.Rand.IntN(checkOutInto) == 0
	case g.keeps > 0 && c.Time > g.keeps:
		return false
	default:
		return c.Rand.IntN(emptyCartsInto) == 0
	}
}

// resting reports whether a cart rests or was replaced. A client that has read such a cart only
// deletes it.
func (g shop) resting(c harness.GenContext, key string) bool {
	if !g.rests {
		return false
	}
	i := slices.IndexFunc(g.carts, func(b basket) bool { return b.key == key })
	return i < 0 || g.carts[i].until > c.Time
}

// lateFor reports whether a cart rests and the shopper saw no items there, so that it has nothing
// to delete.
func (g shop) lateFor(c harness.GenContext, s shopper) bool {
	return len(s.items) == 0 && g.resting(c, s.key)
}

// rested lets a cart rest for a while after a check-out, or replaces it.
func (g shop) rested(c harness.GenContext, key string) shop {
	i := slices.IndexFunc(g.carts, func(b basket) bool { return b.key == key })
	if !g.rests || i < 0 || g.carts[i].until > c.Time {
		return g
	}
	g.carts = slices.Clone(g.carts)
	b := &g.carts[i]
	b.lives++
	b.until = c.Time + time.Duration(c.Rand.Int64N(int64(restMax)))
	if b.lives <= c.Rand.IntN(livesMax+1) {
		return g
	}
	g.carts = slices.Delete(g.carts, i, i+1)
	return g.opened()
}

// awake returns the carts that do not rest, and the current time. If all rest, it returns the one
// that ends its rest first, and when.
func (g shop) awake(c harness.GenContext) (carts []basket, from time.Duration) {
	first := g.carts[0]
	for _, b := range g.carts {
		if b.until <= c.Time {
			carts = append(carts, b)
		}
		if b.until < first.until {
			first = b
		}
	}
	if len(carts) == 0 {
		return []basket{first}, first.until
	}
	return carts, c.Time
}
