package cart

import (
	"slices"
	"time"

	"cartwheel/harness"
)

// In the workloads that test tombstone collection, a cart "rests" after a check-out has deleted it:
// no client uses it for a random time, so that its tombstone can be collected.
const (
	cartsAtRest = 20 // carts in use; many, because most of them are resting
	cartsKept   = 30 // the same if deletes stop early, so that more carts are refilled
	// longest time for which a cart is left alone after a check-out
	restMax = 15 * time.Second
	// most check-outs of a cart before another replaces it
	livesMax       = 3
	emptyCartsInto = 6 // one in this many writes deletes the cart
	// fraction of the load after which no cart is deleted, so that final reads see the new items
	keepAfter = 0.75
	// operations per second; few, because collecting tombstones takes time
	deletedRate = 25

	// collectEvery is the time between two searches for tombstones. It is much shorter than the
	// rest of a cart. So most carts are written again after their tombstone was collected, and
	// some during the collection.
	collectEvery = 2 * time.Second
)

// deleting returns a generator that deletes whole carts until that fraction of the load has
// passed. With 0, it deletes until the end.
func deleting(until float64) func(harness.Setup) harness.Generator {
	return func(s harness.Setup) harness.Generator {
		return shopping(s, shop{rests: true, keeps: time.Duration(until * float64(s.Time))})
	}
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

// nothingToDelete reports whether the shopper has read a resting cart and found it empty.
func (g shop) nothingToDelete(c harness.GenContext, s shopper) bool {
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

// awake returns the carts that are not resting, and the current time. If all are resting, it
// returns the one whose rest ends first, and that time.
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
