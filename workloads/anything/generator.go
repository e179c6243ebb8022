package anything

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/generator"
)

const (
	defaultRate       = 100 // operations per second, of all clients together
	opsPerKeySet      = 600 // operations before new keys replace the old ones
	siblingsMax       = 100 // a store may refuse writes to a key with this many siblings
	recentContextsMax = 64  // number of recent answers that clients remember
)

// The action of a write says which context it carries.
const (
	noContext     = "blind"
	newestContext = "newest" // that of the last answer about the key, to any client
	oldestContext = "oldest" // that of the oldest remembered answer about the key
)

// An opMix holds the probabilities of kinds of operations. The seed chooses it once for a run.
type opMix struct {
	reads, deletes, blind, hot, rare float64
	coldKeys                         int // number of rarely used keys
}

// Generator generates random gets, puts and deletes with random options.
func Generator(s harness.Setup) harness.Generator {
	r := rand.New(rand.NewPCG(s.Seed, 0xa11))
	return generator.Stagger(cmp.Or(s.Rate, defaultRate), s.Seed, generatorState{
		reads:    oneOf(r, 0.3, 0.6),
		deletes:  oneOf(r, 0, 0.3),
		blind:    oneOf(r, 0, 0.2, 1),
		hot:      oneOf(r, 0.1, 0.5, 0.95),
		rare:     oneOf(r, 0, 0.2, 0.6),
		coldKeys: oneOf(r, 3, 20, 200),
	})
}

// A generatorState is the state of all clients. It is immutable.
type generatorState struct {
	opMix
	recentContexts
	ops, puts   int
	writtenKeys []string // the key of each write since the keys were replaced
}

// drawKey draws a key. Some keys are prefixes of others, or contain common separator bytes.
func (g generatorState) drawKey(r *rand.Rand) string {
	key := fmt.Sprintf("%s%d", oneOf(r, freshReadKeyPrefix, "any-"), g.ops/opsPerKeySet)
	if r.Float64() < g.hot {
		return key
	}
	odd := []string{".", "/", `<&"`, " \u00ff\U0010ffff", "//", strings.Repeat("~", 130)}
	n := r.IntN(g.coldKeys)
	return fmt.Sprint(key, odd[n%len(odd)], n/len(odd))
}

func (g generatorState) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	r := c.Rand
	s := harness.Step{F: harness.Put, Key: g.drawKey(r), Action: oneOf(r, newestContext, newestContext, oldestContext)}
	switch {
	case r.Float64() < g.reads:
		s.F, s.Action = harness.Get, ""
	case r.Float64() < g.blind:
		s.Action = noContext
	case r.Float64() < g.deletes && g.contextFor(s) != nil:
		s.F = harness.Delete
	}

	if s.F == harness.Put {
		g.puts++
		s.Put = g.puts
	}

	op, _ := g.Fill(0, s)
	op.Process, op.Request = oneOf(r, c.Free...), drawRequestOptions(r, op, g.rare)
	if op.IsWrite() {
		before := 0
		for _, key := range g.writtenKeys {
			if key == op.Key {
				before++
			}
		}
		op.Request.MayBeFull = before+len(c.All) >= siblingsMax // later writes may arrive first
		g.writtenKeys = append(slices.Clip(g.writtenKeys), op.Key)
	}

	if g.ops++; g.ops%opsPerKeySet == 0 {
		g.writtenKeys = nil
	}
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

func (g generatorState) Update(_ harness.GenContext, op harness.Op) harness.Generator {
	g.recentContexts = g.withCompletion(op)
	return g
}

// Replay repeats the steps of an earlier run.
func Replay(s harness.Setup, steps []harness.Step) harness.Generator {
	return generator.Replay(steps, s.Time, recentContexts{})
}

// A recentContexts has the last answers of all clients, the oldest first. It is immutable.
type recentContexts []keyContext

type keyContext struct {
	key     string
	context []byte
}

func (c recentContexts) withCompletion(op harness.Op) recentContexts {
	if op.Process < 0 || op.Kind != harness.OK || len(op.Siblings) == 0 {
		return c
	}
	return append(slices.Clip(c[max(0, len(c)+1-recentContextsMax):]), keyContext{op.Key, op.Token})
}

// contextFor returns the remembered context that the step's action selects, or nil.
func (c recentContexts) contextFor(s harness.Step) (found []byte) {
	for _, k := range c {
		if k.key == s.Key && (s.Action == newestContext || s.Action == oldestContext && found == nil) {
			found = k.context
		}
	}
	return found
}

func (c recentContexts) Fill(_ int, s harness.Step) (harness.Op, bool) {
	op := harness.Op{F: s.F, Key: s.Key, Action: s.Action, Request: s.Request}
	op.Context = c.contextFor(s)
	if s.F == harness.Put {
		op.Value = fmt.Sprintf("v%d", s.Put)
	}
	return op, s.F != harness.Delete || op.Context != nil
}

func (c recentContexts) Saw(_ int, op harness.Op) generator.Memory { return c.withCompletion(op) }
