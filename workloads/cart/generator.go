package cart

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/generator"
)

const (
	cartsAtATime = 5 // few, so that several clients use the same cart
	// items added to a cart before another replaces it, so that values stay small
	itemsPerCartMax      = 30
	itemsPerSmallCartMax = 5   // the same for small carts
	defaultRate          = 100 // operations per second, of all clients together
	removeOneIn          = 5   // one in this many writes removes an item, if there is one
	checkOutOneIn        = 25  // one in this many writes deletes the cart, if it has items
	setOpsPerSecond      = 40  // operations per second on a set; fewer, because its values only grow
)

// Generator makes every thread alternate between reading a cart and writing it.
func Generator(s harness.Setup) harness.Generator { return bucketGenerator("")(s) }

// WithoutDeletes is [Generator] for a store that cannot delete: no cart is checked out.
func WithoutDeletes(s harness.Setup) harness.Generator {
	return newGenerator(s, generatorState{neverChecksOut: true})
}

// bucketGenerator returns a [Generator] for carts in a bucket. prefix is the bucket's name with a
// slash.
func bucketGenerator(prefix string) func(harness.Setup) harness.Generator {
	return func(s harness.Setup) harness.Generator { return newGenerator(s, generatorState{prefix: prefix}) }
}

// shortLivedCartGenerator replaces each cart after a few items. No client uses a replaced cart, so
// only hinted handoff, not read repair, can bring missed writes to its owners.
func shortLivedCartGenerator(s harness.Setup) harness.Generator {
	return newGenerator(s, generatorState{itemsPerCart: itemsPerSmallCartMax})
}

func newGenerator(s harness.Setup, g generatorState) harness.Generator {
	open, rate := cartsAtATime, float64(defaultRate)
	if g.idlesAfterCheckOut {
		open, rate = cartsWithDeletes, rateWithDeletes
	}
	if g.deletesUntil > 0 {
		open = cartsWithEarlyDeletes
	}
	for range open {
		g = g.withNewCart()
	}
	return generator.Stagger(cmp.Or(s.Rate, rate), s.Seed, g)
}

// readElementsMax limits the items that one read of a set returns, with a sibling from each client.
// The history records every read, so without a limit it would grow quadratically.
const readElementsMax = 30_000

// addOnlySetGenerator repeats Jepsen's test of Riak (2013): all clients add to one set, and none
// removes. A full set is replaced; with ten clients, after 3,000 adds. If locked, only one thread
// at a time reads and writes the set, as if under a perfect lock.
func addOnlySetGenerator(prefix string, locked bool) func(harness.Setup) harness.Generator {
	return func(s harness.Setup) harness.Generator {
		return generator.Stagger(cmp.Or(s.Rate, setOpsPerSecond), s.Seed, generatorState{
			prefix: prefix, growOnly: true, oneClientAtATime: locked,
			itemsPerCart: max(itemsPerCartMax, readElementsMax/max(s.Concurrency, 1)),
		}.withNewCart())
	}
}

// smallSetMax is the size at which [SmallSets] replaces a set.
const smallSetMax = 100

// SmallSets adds to one set at a time like "set", but replaces it early. That keeps the history of
// a long run small, and reaches the replicas of many keys.
func SmallSets(s harness.Setup) harness.Generator {
	return generator.Stagger(cmp.Or(s.Rate, setOpsPerSecond), s.Seed,
		generatorState{growOnly: true, itemsPerCart: smallSetMax}.withNewCart())
}

// A generatorState is the state of all carts and clients. It is immutable: slices are copied before
// they change.
type generatorState struct {
	prefix   string // of all keys
	carts    []activeCart
	shoppers []shopperState // by thread
	keys     int            // carts so far; the number of the next one
	elements int            // items added so far
	putCount int            // puts so far

	itemsPerCart       int           // items added to a cart before another replaces it; default itemsPerCartMax
	growOnly           bool          // one cart at a time, from which nothing is removed
	neverChecksOut     bool          // no cart is deleted
	oneClientAtATime   bool          // one client at a time
	idlesAfterCheckOut bool          // a cart is not used for a while after its check-out, see deleted.go
	deletesUntil       time.Duration // if carts rest, none is deleted after this time; 0: no such time
}

// An activeCart is a cart in use.
type activeCart struct {
	key       string
	added     int           // items added so far
	checkOuts int           // how often it was checked out; only if carts rest
	idleUntil time.Duration // nobody uses it before this time
}

// A shopperState is the state of one thread. It alternates between reads and writes.
type shopperState struct {
	reading bool // its get is in flight
	hasRead bool // its get is complete, and it writes next
	writing bool // its put or delete is in flight
	key     string
	items   []string
	token   []byte // empty if the get failed: then it adds an item without a context
}

// isBusy reports whether the shopper is between the start of its get and the end of its write.
func (s shopperState) isBusy() bool { return s.reading || s.hasRead || s.writing }

// withNewCart returns the state with one more cart.
func (g generatorState) withNewCart() generatorState {
	g.keys++
	g.carts = append(slices.Clone(g.carts), activeCart{key: fmt.Sprintf("%scart%d", g.prefix, g.keys)})
	return g
}

// withShopper returns a copy with a new state for a thread.
func (g generatorState) withShopper(c harness.GenContext, thread int, s shopperState) generatorState {
	shoppers := make([]shopperState, len(c.All))
	copy(shoppers, g.shoppers)
	shoppers[thread] = s
	g.shoppers = shoppers
	return g
}

func (g generatorState) shopper(thread int) shopperState {
	if thread >= len(g.shoppers) {
		return shopperState{}
	}
	return g.shoppers[thread]
}

func (g generatorState) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	process := c.Free[c.Rand.IntN(len(c.Free))]
	if g.oneClientAtATime {
		holder := slices.IndexFunc(g.shoppers, func(s shopperState) bool { return s.isBusy() })
		if holder >= 0 {
			if process = c.All[holder]; !slices.Contains(c.Free, process) {
				return harness.Draw{State: harness.Pending}, g
			}
		}
	}

	thread := c.Thread(process)
	var op harness.Op
	s := g.shopper(thread)
	if s.hasRead && g.idlesAfterCheckOut && g.hasNothingToDelete(c, s) {
		s.hasRead = false // it reads another cart instead
	}

	at := c.Time
	if s.hasRead {
		op, g = g.nextWrite(c, s)
		g = g.withShopper(c, thread, shopperState{writing: true})
	} else {
		awake := g.carts
		if g.idlesAfterCheckOut {
			awake, at = g.availableCarts(c)
		}
		op = harness.Op{F: harness.Get, Key: awake[c.Rand.IntN(len(awake))].key}
		g = g.withShopper(c, thread, shopperState{reading: true, key: op.Key})
	}

	op.Process = process
	return harness.Draw{State: harness.Ready, Op: op, At: at}, g
}

// nextWrite returns the write of a shopper that has read a cart. It deletes the cart, removes an
// item that it saw, or adds a new one.
func (g generatorState) nextWrite(c harness.GenContext, s shopperState) (harness.Op, generatorState) {
	if len(s.items) > 0 && !g.growOnly && (g.isCartRestingOrReplaced(c, s.key) || g.shouldCheckOut(c)) {
		return harness.Op{F: harness.Delete, Key: s.key, Context: s.token, Action: "check out"}, g.afterCheckOut(c,
			s.key)
	}

	g.putCount++
	op := harness.Op{F: harness.Put, Key: s.key, Context: s.token}
	items := slices.Clone(s.items)
	if len(items) > 0 && !g.growOnly && c.Rand.IntN(removeOneIn) == 0 {
		i := c.Rand.IntN(len(items))
		op.Action, op.Element = "remove", items[i]
		items = slices.Delete(items, i, i+1)
	} else {
		g.elements++
		op.Action, op.Element = "add", fmt.Sprintf("e%d", g.elements)
		items = append(items, op.Element)
		g = g.withItemAdded(s.key)
	}

	op.Value = Value{ID: fmt.Sprintf("v%d", g.putCount), Items: items}.Encode()
	return op, g
}

// withItemAdded counts an item that was added, and replaces a cart that is full. Clients that have
// read the old cart may still write to it.
func (g generatorState) withItemAdded(key string) generatorState {
	i := slices.IndexFunc(g.carts, func(c activeCart) bool { return c.key == key })
	if i < 0 {
		return g
	}
	g.carts = slices.Clone(g.carts)
	if g.carts[i].added++; g.carts[i].added < cmp.Or(g.itemsPerCart, itemsPerCartMax) {
		return g
	}
	g.carts = slices.Delete(g.carts, i, i+1)
	return g.withNewCart()
}

func (g generatorState) Update(c harness.GenContext, op harness.Op) harness.Generator {
	if op.Process < 0 || op.Kind == harness.Invoke {
		return g
	}

	thread := c.Thread(op.Process)
	s := g.shopper(thread)
	switch {
	case s.writing:
		return g.withShopper(c, thread, shopperState{})
	case !s.reading:
		return g
	}

	s.reading, s.hasRead = false, true
	if op.Kind == harness.OK {
		s.items, s.token = Merge(op.Siblings), op.Token
	}
	return g.withShopper(c, thread, s)
}
