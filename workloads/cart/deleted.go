package cart

import (
	"slices"
	"time"

	"cartwheel/harness"
)

// In the workloads that test tombstone collection, a cart "rests" after a check-out has deleted it:
// no client uses it for a random time, so that its tombstone can be collected.
const (
	cartsWithDeletes      = 20 // carts in use; many, because most of them are resting
	cartsWithEarlyDeletes = 30 // the same if deletes stop early, so that more carts are refilled
	// longest time for which a cart is left alone after a check-out
	idleAfterCheckOutMax = 15 * time.Second
	// most check-outs of a cart before another replaces it
	checkOutsMax    = 3
	deleteCartOneIn = 6 // one in this many writes deletes the cart
	// fraction of the load after which no cart is deleted, so that final reads see the new items
	deletesUntilFraction = 0.75
	// operations per second; few, because collecting tombstones takes time
	rateWithDeletes = 25

	// tombstoneScanInterval is the time between two searches for tombstones. It is much shorter
	// than the rest of a cart. So most carts are written again after their tombstone was collected,
	// and some during the collection.
	tombstoneScanInterval = 2 * time.Second
)

// deletingGenerator returns a generator that deletes whole carts until that fraction of the load
// has passed. With 0, it deletes until the end.
func deletingGenerator(until float64) func(harness.Setup) harness.Generator {
	return func(s harness.Setup) harness.Generator {
		return newGenerator(s, generatorState{
			idlesAfterCheckOut: true, deletesUntil: time.Duration(until * float64(s.Time)),
		})
	}
}

// shouldCheckOut reports whether the next write is a check-out.
func (g generatorState) shouldCheckOut(c harness.GenContext) bool {
	switch {
	case g.neverChecksOut:
		return false
	case !g.idlesAfterCheckOut:
		return c.Rand.IntN(checkOutOneIn) == 0
	case g.deletesUntil > 0 && c.Time > g.deletesUntil:
		return false
	default:
		return c.Rand.IntN(deleteCartOneIn) == 0
	}
}

// isCartRestingOrReplaced reports whether a cart rests or was replaced. A client that has read such
// a cart only deletes it.
func (g generatorState) isCartRestingOrReplaced(c harness.GenContext, key string) bool {
	if !g.idlesAfterCheckOut {
		return false
	}
	i := slices.IndexFunc(g.carts, func(a activeCart) bool { return a.key == key })
	return i < 0 || g.carts[i].idleUntil > c.Time
}

// hasNothingToDelete reports whether the shopper has read a resting cart and found it empty.
func (g generatorState) hasNothingToDelete(c harness.GenContext, s shopperState) bool {
	return len(s.items) == 0 && g.isCartRestingOrReplaced(c, s.key)
}

// afterCheckOut lets a cart rest for a while after a check-out, or replaces it.
func (g generatorState) afterCheckOut(c harness.GenContext, key string) generatorState {
	i := slices.IndexFunc(g.carts, func(a activeCart) bool { return a.key == key })
	if !g.idlesAfterCheckOut || i < 0 || g.carts[i].idleUntil > c.Time {
		return g
	}
	g.carts = slices.Clone(g.carts)
	a := &g.carts[i]
	a.checkOuts++
	a.idleUntil = c.Time + time.Duration(c.Rand.Int64N(int64(idleAfterCheckOutMax)))
	if a.checkOuts <= c.Rand.IntN(checkOutsMax+1) {
		return g
	}
	g.carts = slices.Delete(g.carts, i, i+1)
	return g.withNewCart()
}

// availableCarts returns the carts that are not resting, and the current time. If all are resting,
// it returns the one whose rest ends first, and that time.
func (g generatorState) availableCarts(c harness.GenContext) (carts []activeCart, from time.Duration) {
	first := g.carts[0]
	for _, a := range g.carts {
		if a.idleUntil <= c.Time {
			carts = append(carts, a)
		}
		if a.idleUntil < first.idleUntil {
			first = a
		}
	}
	if len(carts) == 0 {
		return []activeCart{first}, first.idleUntil
	}
	return carts, c.Time
}
