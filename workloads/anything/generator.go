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
	defaultRate = 100 // operations a second, all clients together
	opsMax      = 600 // operations before new keys replace the old ones
	siblingsMax = 100 // from so many on a store may refuse a write
	answersMax  = 64  // that clients remember
)

// Actions of writes: which context they carry.
const (
	blind  = "blind"  // none
	newest = "newest" // of the last answer about the key, whichever client got it
	oldest = "oldest" // of the first one that is still remembered
)

// A mix is what the seed draws for a whole run: shares of the operations, but for cold.
type mix struct {
	reads, deletes, blind, hot, rare float64
	cold                             int // number of keys beside the hot ones
}

// Generator lets every thread do anything.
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

// key draws a key. Some begin with others, or have bytes that a store may use to separate things.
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
		op.Request.MayBeFull = before+len(c.All) >= siblingsMax // later writes may overtake it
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

// context returns the one that a step asks for, if there is any.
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
