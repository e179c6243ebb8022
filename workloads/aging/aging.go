package aging

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/generator"
	"cartwheel/workloads"
)

// Name is the workload's name.
const Name = "aging"

const (
	defaultRate = 30 // operations per second, of all clients together
	newKeyEvery = 1500 * time.Millisecond
	youngKeys   = 8 // the newest keys, which are written
	middleAge   = 3 // a key gets its floor, or is deleted, once this many keys are newer
)

// The types of keys, which are also the beginnings of their names.
const (
	deletedKey = "deleted"
	sessionKey = "session"
	strictKey  = "strict"
)

var keyTypes = []string{deletedKey, sessionKey, strictKey}

// Workload returns the workload.
func Workload() harness.Workload {
	sloppy := checker.Under(checker.Claims{Mode: checker.Sloppy, CollectsTombstones: true},
		checker.Sanity(), checker.LostWrites(), checker.Convergence(), checker.Audits(), checker.Availability())
	recency := checker.Under(checker.Claims{Mode: checker.Strict}, checker.Recency())
	isStrict := func(key string) bool { return strings.HasPrefix(key, strictKey) }

	w := harness.Workload{
		Name:  Name,
		Doc:   "keys that are written or deleted while they are young, and then only read, also in old sessions",
		Read:  harness.ReadOptions{R: 2},
		Write: harness.WriteOptions{W: 2},
		Store: harness.StoreOptions{TombstoneInterval: 2 * time.Second, Partitions: 4},
		Generator: func(s harness.Setup) harness.Generator {
			return generator.Stagger(cmp.Or(s.Rate, defaultRate), s.Seed, generatorState{})
		},
		Checkers: append(index.Share(sloppy...), checker.ForKeys("recency", isStrict, recency[0])),
	}
	w.Invoke = w.Perform
	return w
}

// A generatorState is what the clients know together. It is immutable.
type generatorState struct {
	keys map[string]keyState
	puts int
}

// A keyState has the last answer about a key, and an old one.
type keyState struct {
	context  []byte
	hasValue bool
	floor    []byte
}

func (g generatorState) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	newest := int(c.Time / newKeyEvery)
	age := c.Rand.IntN(newest + 1)
	if c.Rand.IntN(4) > 0 {
		age = c.Rand.IntN(min(newest+1, youngKeys))
	}

	keyType := keyTypes[(newest-age)%len(keyTypes)]
	op := harness.Op{Process: c.Free[c.Rand.IntN(len(c.Free))], F: harness.Get, Key: fmt.Sprint(keyType, newest-age)}
	known, writes := g.keys[op.Key], age < youngKeys && c.Rand.IntN(2) == 0

	switch {
	case writes && keyType == deletedKey && age >= middleAge:
		if known.hasValue {
			op.F, op.Context = harness.Delete, known.context
		}
	case writes:
		g.puts++
		op.F, op.Value, op.Context = harness.Put, fmt.Sprint("v", g.puts), known.context
	case keyType == sessionKey && age >= youngKeys:
		op.Context = known.floor
	}

	if keyType == sessionKey && age >= middleAge && known.floor == nil {
		known.floor = known.context
		g.keys = workloads.WithMapEntry(g.keys, op.Key, known)
	}
	if keyType == strictKey {
		op.Request = &harness.Request{
			Read: harness.ReadOptions{R: 2, Strict: true}, Write: harness.WriteOptions{W: 2, Strict: true},
		}
	}
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

func (g generatorState) Update(_ harness.GenContext, op harness.Op) harness.Generator {
	if op.Process < 0 || op.Kind != harness.OK {
		return g
	}

	known := g.keys[op.Key]
	known.context = op.Token
	known.hasValue = slices.ContainsFunc(op.Siblings, func(s harness.Sibling) bool { return !s.Tombstone })
	g.keys = workloads.WithMapEntry(g.keys, op.Key, known)
	return g
}
