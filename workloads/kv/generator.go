package kv

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/generator"
	"cartwheel/workloads"
)

const (
	clientsPerKey       = 5   // maximum clients per key; the linearizability search is exponential in this
	opsPerKeyMax        = 100 // maximum operations per key
	opsPerSessionKeyMax = 40  // opsPerKeyMax for registers with session or quorum guarantees
	// opsPerFinalOnlyKeyMax is opsPerKeyMax if only the final value is checked. It is small,
	// because only a key's last write can be found lost, so more keys test more.
	opsPerFinalOnlyKeyMax  = 12
	indeterminatePerKeyMax = 8   // maximum indeterminate writes per key, which also slow the search
	defaultRate            = 150 // operations a second, all clients together
	// keyPerWriteRate is the default rate if each write needs its own key. It is low, because every
	// key is read at the end.
	keyPerWriteRate     = 40
	uniqueRate          = 200  // the default of the unique workload
	uniqueKeyReadWindow = 1000 // reads of unique keys choose among so many of the latest
	counterAddMax       = 5    // largest number that is added to a counter at once
)

// A keyKind says what a key is used for.
type keyKind int

const (
	kindRegister         keyKind = iota
	kindSet                      // a set with an operation to add an element
	kindKeyPerElementSet         // a set with a key for each element, written once
	kindCounter                  // a counter with an operation to add a number
	kindList
	kindUnique // every write has a new key
)

var keyPrefixes = map[keyKind]string{
	kindRegister: "r", kindSet: "s", kindKeyPerElementSet: "s", kindCounter: "c",
	kindList: "l", kindUnique: "u",
}

// groupGeneratorFor returns a generator that divides the threads into groups of up to five. Each
// group uses one key at a time.
func groupGeneratorFor(k keyKind, t harness.Terms) func(harness.Setup) harness.Generator {
	return func(s harness.Setup) harness.Generator {
		rate := cmp.Or(map[keyKind]int{kindKeyPerElementSet: keyPerWriteRate, kindUnique: uniqueRate}[k], defaultRate)
		most := opsPerKeyMax
		switch p := t.Model; {
		case k != kindRegister:
		case p == harness.SessionOrder, p == harness.Quorum, p == harness.QuorumLWW, t.LocalQuorum:
			most = opsPerSessionKeyMax
		case p == harness.EventuallyOne || p == harness.LastWriteWins:
			most = opsPerFinalOnlyKeyMax
		}
		return generator.Stagger(cmp.Or(s.Rate, float64(rate)), s.Seed, groupGenerator{
			kind: k, maxOpsPerKey: most, traffic: t.Traffic, zoned: len(t.Zones) > 1,
			decrements: t.Decrements && !property.AllowsAnyWinner(t, property.Counter),
		})
	}
}

// supportedTrafficSettings returns the parts of [harness.Traffic] that the operations of a model
// follow.
func supportedTrafficSettings(k keyKind) []string {
	switch k {
	case kindRegister:
		return []string{harness.AdjustWrites, harness.AdjustKeys, harness.AdjustValueSize}
	case kindUnique, kindKeyPerElementSet:
		return []string{harness.AdjustWrites, harness.AdjustValueSize}
	}
	return []string{harness.AdjustWrites, harness.AdjustKeys}
}

// A groupGenerator is the state of all groups. It is immutable: shared data is copied before it
// changes.
type groupGenerator struct {
	kind         keyKind
	maxOpsPerKey int
	traffic      harness.Traffic
	decrements   bool // some counters also get negative adds
	zoned        bool // the nodes are in several zones
	groups       []clientGroup
	ops          int // operations so far
	keys         int // keys so far; the number of the next one
	values       int // values written or added so far
}

// A clientGroup is the clients that share a key.
type clientGroup struct {
	key           string
	ops           int
	indeterminate int            // writes of unknown outcome
	added         []string       // kindKeyPerElementSet: the keys of the elements
	tokens        map[int][]byte // each thread's last context, if the store has contexts
}

func (g groupGenerator) newGroup() (groupGenerator, clientGroup) {
	g.keys++
	return g, clientGroup{key: keyPrefixes[g.kind] + strconv.Itoa(g.keys)}
}

// withGroups returns the groupGenerator with enough groups for all threads.
func (g groupGenerator) withGroups(c harness.GenContext) groupGenerator {
	g.groups = slices.Clone(g.groups)
	for len(g.groups) < (len(c.All)+clientsPerKey-1)/clientsPerKey {
		var own clientGroup
		g, own = g.newGroup()
		g.groups = append(g.groups, own)
	}
	return g
}

// groupOf returns the group of a thread. Threads take the zones in rotation, so with zones a group
// has neighbouring threads. Otherwise each key might be used in only one zone.
func (g groupGenerator) groupOf(c harness.GenContext, thread int) *clientGroup {
	if g.zoned {
		return &g.groups[thread*len(g.groups)/len(c.All)]
	}
	return &g.groups[thread%len(g.groups)]
}

// chooseGroup returns the group whose key a thread uses next, and counts the operation.
//
// With more keys than groups, it draws a key from all of them instead. They are replaced together,
// when each has had a few operations on average.
func (g groupGenerator) chooseGroup(c harness.GenContext, thread int) (groupGenerator, *clientGroup) {
	g.ops++
	if n := g.traffic.Keys; n > len(g.groups) {
		first := g.ops / (n * opsPerFinalOnlyKeyMax) * n
		return g, &clientGroup{key: fmt.Sprintf("%s-%d", keyPrefixes[g.kind], first+c.Rand.IntN(n))}
	}
	own := g.groupOf(c, thread)
	if own.ops >= g.maxOpsPerKey || own.indeterminate >= indeterminatePerKeyMax {
		g, *own = g.newGroup()
	}
	own.ops++
	return g, own
}

// shouldRead draws whether the next operation is a read.
func (g groupGenerator) shouldRead(c harness.GenContext) bool {
	if g.traffic.Writes == 0 {
		return c.Rand.IntN(2) == 0
	}
	return c.Rand.IntN(100) >= g.traffic.Writes
}

func (g groupGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	g = g.withGroups(c)
	process := c.Free[c.Rand.IntN(len(c.Free))]
	thread := c.Thread(process)
	var own *clientGroup
	g, own = g.chooseGroup(c, thread)
	op := harness.Op{Process: process, Key: own.key}
	reads := g.shouldRead(c)
	switch g.kind {
	case kindUnique:
		op.F = harness.Get
		n := g.values
		if reads && n > 0 {
			n -= c.Rand.IntN(min(n, uniqueKeyReadWindow))
		} else {
			g.values, n = n+1, n+1
			op.F, op.Value = harness.Put, fmt.Sprintf("v%d", n)
		}
		op.Key = keyPrefixes[kindUnique] + strconv.Itoa(n)
	case kindRegister:
		if reads {
			op.F = harness.Get
			break
		}
		g.values++
		op.F, op.Value, op.Context = harness.Put, fmt.Sprintf("v%d", g.values), own.tokens[thread]
	case kindKeyPerElementSet:
		if reads && len(own.added) > 0 {
			op.F, op.Key = harness.Get, own.added[c.Rand.IntN(len(own.added))]
			break
		}
		g.values++
		op.F, op.Value = harness.Put, fmt.Sprintf("e%d", g.values)
		op.Key = own.key + "-" + op.Value
		own.added = append(slices.Clip(own.added), op.Key)
	default:
		if reads {
			op.F = harness.Get
			break
		}
		g.values++
		op.F, op.Element = harness.Add, strconv.Itoa(g.values)
		if g.kind == kindCounter {
			op.Element = strconv.Itoa(g.drawAmount(c, op.Key))
		}
		if g.kind == kindList {
			op.F = harness.Append
		}
	}
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

// drawAmount draws the number to add to a counter. Only every second counter is also decremented,
// because sessions and local copies can be checked only for a count that never falls.
func (g groupGenerator) drawAmount(c harness.GenContext, key string) int {
	n := 1 + c.Rand.IntN(counterAddMax)
	if g.decrements && endsInEvenDigit(key) && c.Rand.IntN(2) == 0 {
		return -n
	}
	return n
}

func endsInEvenDigit(key string) bool { return (key[len(key)-1]-'0')%2 == 0 }

// Update remembers tokens, and counts writes of unknown outcome.
func (g groupGenerator) Update(c harness.GenContext, op harness.Op) harness.Generator {
	if op.Process < 0 || op.Kind == harness.Invoke {
		return g
	}
	if g.kind == kindUnique {
		return g
	}

	g = g.withGroups(c)
	thread := c.Thread(op.Process)
	own := g.groupOf(c, thread)
	if own.key != op.Key {
		return g // the group has moved on, or this is an element's key
	}
	if op.Kind == harness.Info {
		own.indeterminate++
	}

	// If a put's token comes without siblings, it may cover values that the client has never seen.
	// A write with that token would excuse their loss.
	if op.Kind == harness.OK && len(op.Token) > 0 && (op.F == harness.Get || len(op.Siblings) > 0) {
		own.tokens = workloads.WithMapEntry(own.tokens, thread, op.Token)
	}
	return g
}
