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
	defaultRate = 100 // operations per second, of all clients together
	opsMax      = 600 // operations before new keys replace the old ones
	siblingsMax = 100 // a store may refuse writes to a key with this many siblings
	answersMax  = 64  // number of recent answers that clients remember
)

// The action of a write says which context it carries.
const (
	blind  = "blind"  // no context
	newest = "newest" // that of the last answer about the key, to any client
	oldest = "oldest" // that of the oldest remembered answer about the key
)

// A mix holds the probabilities of kinds of operations. The seed chooses it once for a run.
type mix struct {
	reads, deletes, blind, hot, rare float64
	cold                             int // number of rarely used keys
}

// Generator generates random gets, puts and deletes with random options.
func Generator(s harness.Setup) harness.Generator {
	r := rand.New(rand.NewPCG(s.Seed, 0xa11))
	return generator.Stagger(cmp.Or(s.Rate, defaultRate), s.Seed, genState{mix: mix{
		reads: oneOf(r, 0.3, 0.6), deletes: oneOf(r, 0, 0.3), blind: oneOf(r, 0, 0.2, 1),
		hot: oneOf(r, 0.1, 0.5, 0.95), rare: oneOf(r, 0, 0.2, 0.6),
		cold: oneOf(r, 3, 20, 200),
	}})
}

// A genState is the state of all clients. It is immutable.
type genState struct {
	mix
	memory
	ops, puts int
	written   []string // the key of each write since the keys were replaced
}

// key draws a key. Some keys are prefixes of others, or contain common separator bytes.
func (g genState) key(r *rand.Rand) string {
	key := fmt.Sprintf("%s%d", oneOf(r, recent, "any-"), g.ops/opsMax)
	if r.Float64() < g.hot {
		return key
	}
	odd := []string{".", "/", `<&"`, " \u00ff\U0010ffff", "//", strings.Repeat("~", 130)}
	n := r.IntN(g.cold)
	return fmt.Sprint(key, odd[n%len(odd)], n/len(odd))
}

func (g genState) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	r := c.Rand
	s := harness.Step{F: harness.Put, Key: g.key(r), Action: oneOf(r, newest, newest, oldest)}
	switch {
	case r.Float64() < g.reads:
		s.F, s.Action = harness.Get, ""
	case r.Float64() < g.blind:
		s.Action = blind
	case r.Float64() < g.deletes && g.context(s) != nil:
		s.F = harness.Delete
	}
	if s.F == harness.Put {
		g.puts++
		s.Put = g.puts
	}
	op, _ := g.Fill(0, s)
	op.Process, op.Request = oneOf(r, c.Free...), request(r, op, g.rare)
	if op.IsWrite() {
		before := 0
		for _, key := range g.written {
			if key == op.Key {
				before++
			}
		}
		op.Request.MayBeFull = before+len(c.All) >= siblingsMax // later writes may arrive first
		g.written = append(slices.Clip(g.written), op.Key)
	}
	if g.ops++; g.ops%opsMax == 0 {
		g.written = nil
	}
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

func (g genState) Update(_ harness.GenContext, op harness.Op) harness.Generator {
	g.memory = g.after(op)
	return g
}

// Replay repeats the steps of an earlier run.
func Replay(s harness.Setup, steps []harness.Step) harness.Generator {
	return generator.Replay(steps, s.Time, memory{})
}

// A memory has the last answers of all clients, the oldest first. It is immutable.
type memory []answer

type answer struct {
	key     string
	context []byte
}

func (m memory) after(op harness.Op) memory {
	if op.Process < 0 || op.Kind != harness.OK || len(op.Siblings) == 0 {
		return m
	}
	return append(slices.Clip(m[max(0, len(m)+1-answersMax):]), answer{op.Key, op.Token})
}

// context returns the remembered context that the step's action selects, or nil.
func (m memory) context(s harness.Step) (found []byte) {
	for _, a := range m {
		if a.key == s.Key && (s.Action == newest || s.Action == oldest && found == nil) {
			found = a.context
		}
	}
	return found
}

func (m memory) Fill(_ int, s harness.Step) (harness.Op, bool) {
	op := harness.Op{F: s.F, Key: s.Key, Action: s.Action, Request: s.Request}
	op.Context = m.context(s)
	if s.F == harness.Put {
		op.Value = fmt.Sprintf("v%d", s.Put)
	}
	return op, s.F != harness.Delete || op.Context != nil
}

func (m memory) Saw(_ int, op harness.Op) generator.Memory { return m.after(op) }
