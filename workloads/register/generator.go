package register

import (
	"cmp"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/generator"
)

const (
	clientsPerKey        = 5   // most clients of a key; checking takes time exponential in this number
	opsPerKeyMax         = 100 // operations on a key before its writer begins a new one
	opsPerShortLivedKey  = 4   // replaces opsPerKeyMax in workloads that need many keys
	defaultRate          = 150 // operations per second, of all clients together
	writerReadOneIn      = 5   // one in this many operations of a writer is a get
	previousKeyReadOneIn = 8   // one in this many gets reads the group's previous key
	// for this many operations after a put of unknown outcome, half of the gets read the previous
	// key
	opsAfterIndeterminatePut = 40
)

// Generator divides the threads into groups of up to five: one writer and its readers. Each group
// uses one key at a time.
func Generator(s harness.Setup) harness.Generator { return withRateLimit(s, generatorState{}) }

// ownersBucketGenerator is the generator of "register-owners". Its keys are in the bucket "owners".
func ownersBucketGenerator(s harness.Setup) harness.Generator {
	return withRateLimit(s, generatorState{prefix: "owners/"})
}

// lastWriteWinsGenerator is the generator of "register-lww". Its keys are in the bucket "lww".
func lastWriteWinsGenerator(s harness.Setup) harness.Generator {
	return withRateLimit(s, generatorState{prefix: "lww/"})
}

// pastKeyReadGenerator is the generator of "register-one": half of the readers' gets read any
// earlier key.
func pastKeyReadGenerator(s harness.Setup) harness.Generator {
	return withRateLimit(s, generatorState{readsPastKeys: true})
}

// manyKeysGenerator is the generator of "register-mended". It uses many keys, so that most are not
// read for a while after a fault.
func manyKeysGenerator(s harness.Setup) harness.Generator {
	return withRateLimit(s, generatorState{readsPastKeys: true, opsPerKey: opsPerShortLivedKey})
}

// weakGenerator is the generator of "register-weak". Its writers continue only from their own puts.
// A weak read may return less than its writer has written, and a put with its context would create
// siblings.
func weakGenerator(s harness.Setup) harness.Generator {
	return withRateLimit(s, generatorState{putContextsOnly: true})
}

func withRateLimit(s harness.Setup, g generatorState) harness.Generator {
	return generator.Stagger(cmp.Or(s.Rate, defaultRate), s.Seed, g)
}

// A generatorState is the state of all groups. It is immutable: the slice is copied before it
// changes. Thread t belongs to group t mod len(groups). The first thread of each group writes. So
// the clients of a group use different nodes.
type generatorState struct {
	groups   []clientGroup
	keys     int // keys so far; the number of the next one
	putCount int // puts so far

	prefix          string // of all keys
	putContextsOnly bool   // writers do not use contexts of their gets
	opsPerKey       int    // operations on a key before its writer begins a new one; default opsPerKeyMax
	// some gets read any earlier key of the group, see anyPastKeyReadOdds
	readsPastKeys bool
}

// A clientGroup is the clients that share a key.
type clientGroup struct {
	key         string
	previousKey string // the previous key, which is not written any more
	// the previous key ended with a put of unknown outcome, so its replicas may differ
	previousInDoubt bool
	pastKeys        []string
	ops             int    // operations on key
	abandoned       bool   // a put had an unknown outcome: the writer must begin a new key
	token           []byte // from the writer's last successful operation on key
}

// previousKeyReadOdds returns n such that one in n gets reads the previous key. After an
// indeterminate put more gets read it, because its replicas are then most likely to differ.
func (g clientGroup) previousKeyReadOdds() int {
	if g.previousInDoubt && g.ops < opsAfterIndeterminatePut {
		return 2
	}
	return previousKeyReadOneIn
}

// anyPastKeyReadOdds returns n such that one in n gets reads any earlier key, if keeps is set. With
// many keys such gets are rarer: a read repairs replicas, and some should stay stale for a while.
func (g generatorState) anyPastKeyReadOdds() int {
	if g.opsPerKey > 0 {
		return previousKeyReadOneIn
	}
	return 2
}

// withGroups returns the generatorState with enough groups for all threads.
func (g generatorState) withGroups(c harness.GenContext) generatorState {
	g.groups = slices.Clone(g.groups)
	for len(g.groups) < (len(c.All)+clientsPerKey-1)/clientsPerKey {
		g.keys++
		g.groups = append(g.groups, clientGroup{key: g.keyName(g.keys)})
	}
	return g
}

func (g generatorState) keyName(n int) string { return fmt.Sprintf("%sreg%d", g.prefix, n) }

func (g generatorState) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	g = g.withGroups(c)
	process := c.Free[c.Rand.IntN(len(c.Free))]
	thread := c.Thread(process)
	at := thread % len(g.groups)
	own := g.groups[at]
	writer := thread < len(g.groups)
	if writer && (own.abandoned || own.ops >= cmp.Or(g.opsPerKey, opsPerKeyMax)) {
		g.keys++
		own = clientGroup{
			key: g.keyName(g.keys), previousKey: own.key, previousInDoubt: own.abandoned,
			pastKeys: append(slices.Clip(own.pastKeys), own.key),
		}
	}

	op := harness.Op{Process: process, F: harness.Get, Key: own.key}
	switch {
	case writer && c.Rand.IntN(writerReadOneIn) > 0:
		g.putCount++
		op.F, op.Value, op.Context = harness.Put, fmt.Sprintf("v%d", g.putCount), own.token
	case g.readsPastKeys && len(own.pastKeys) > 0 && c.Rand.IntN(g.anyPastKeyReadOdds()) == 0:
		op.Key = own.pastKeys[c.Rand.IntN(len(own.pastKeys))]
	case own.previousKey != "" && c.Rand.IntN(own.previousKeyReadOdds()) == 0:
		op.Key = own.previousKey
	}

	if op.Key == own.key {
		own.ops++
	}
	g.groups[at] = own
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

// Update remembers the writers' tokens, and puts of unknown outcome.
func (g generatorState) Update(c harness.GenContext, op harness.Op) harness.Generator {
	if op.Process < 0 || op.Kind == harness.Invoke {
		return g
	}

	g = g.withGroups(c)
	at := c.Thread(op.Process)
	if at >= len(g.groups) || g.groups[at].key != op.Key {
		return g
	}

	switch {
	case op.Kind == harness.OK && (op.IsWrite() || !g.putContextsOnly):
		g.groups[at].token = op.Token
	case op.Kind == harness.Info && op.IsWrite():
		g.groups[at].abandoned = true
	}
	return g
}
