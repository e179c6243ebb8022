package library

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/generator"
)

// Key prefixes, from which the target's client infers the data type.
const (
	carts     = "carts"
	sums      = "sums"
	sets      = "sets"
	counters  = "counters"
	registers = "registers"
	listed    = "listed" // each element is a key of its own, and a read lists them
	expiring  = "listed-5s"

	owners = "owners/" // the bucket whose quorums count only owners, not fallback nodes
)

const (
	defaultRate = 60 // operations per second, of all clients together
	opsMax      = 60 // operations on a key before another replaces it
	readOneInto = 3  // one in this many operations reads
	amountMax   = 5  // largest number that is added at once
	clearInto   = 20 // one in this many writes to a set or cart removes everything
)

// kindOf returns the type of a key.
func kindOf(key string) string {
	kind, _, _ := strings.Cut(strings.TrimPrefix(key, owners), "/")
	return kind
}

// Generator lets every thread change and read values of all types.
func Generator(s harness.Setup) harness.Generator {
	g := genState{}
	for _, kind := range []string{carts, sums, sets, counters, registers} {
		g.values = append(g.values, value{kind: kind}, value{kind: owners + kind})
	}
	return generator.Stagger(cmp.Or(s.Rate, defaultRate), s.Seed, g)
}

// only lets every thread change and read values of one type.
func only(kind string) func(harness.Setup) harness.Generator {
	return func(s harness.Setup) harness.Generator {
		return generator.Stagger(cmp.Or(s.Rate, defaultRate), s.Seed, genState{
			values: []value{{kind: owners + kind}},
		})
	}
}

// A genState is the state of all clients. It is immutable: slices are copied before they change.
type genState struct {
	values []value // the keys in use, one of each type and bucket
	writes int     // writes so far; makes elements and values unique
}

// A value is a key in use.
type value struct {
	kind    string   // the type, with its bucket
	ops     int      // operations on keys of this kind so far; determines the key's number
	present []string // elements that were added to the key and that nobody has removed
}

func (v value) key() string { return fmt.Sprintf("%s/%d", v.kind, v.ops/opsMax) }

func (g genState) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	g.values = slices.Clone(g.values)
	v := &g.values[c.Rand.IntN(len(g.values))]
	op := harness.Op{Process: c.Free[c.Rand.IntN(len(c.Free))], F: harness.Get, Key: v.key()}
	if c.Rand.IntN(readOneInto) > 0 {
		g.writes++
		op = v.change(c, op, g.writes)
	}
	if v.ops++; v.ops%opsMax == 0 {
		v.present = nil
	}
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

// change makes op a write.
func (v *value) change(c harness.GenContext, op harness.Op, number int) harness.Op {
	op.F, op.Element = harness.Add, strconv.Itoa(1+c.Rand.IntN(amountMax))
	switch kindOf(op.Key) {
	case registers:
		op.F, op.Element, op.Value = harness.Put, "", fmt.Sprintf("v%d", number)
	case counters:
		if c.Rand.IntN(2) == 0 {
			op.Element = "-" + op.Element
		}
	case carts, sets, listed, expiring:
		if clears := []string{carts, sets}; slices.Contains(clears, kindOf(op.Key)) &&
			c.Rand.IntN(clearInto) == 0 {
			op.F, op.Element, v.present = harness.Remove, "", nil
			break
		}
		if n := len(v.present); n > 0 && c.Rand.IntN(3) == 0 {
			i := c.Rand.IntN(n)
			op.F, op.Element = harness.Remove, v.present[i]
			v.present = slices.Delete(slices.Clone(v.present), i, i+1)
			break
		}
		op.Element = fmt.Sprintf("e%d", number)
		v.present = append(slices.Clip(v.present), op.Element)
	}
	return op
}

// Update does nothing: what the clients do does not depend on answers.
func (g genState) Update(harness.GenContext, harness.Op) harness.Generator { return g }

// Replay repeats the steps of an earlier run.
func Replay(s harness.Setup, steps []harness.Step) harness.Generator {
	return generator.Replay(steps, s.Time, memory{})
}

// A memory is empty, because no operation depends on earlier answers.
type memory struct{}

func (m memory) Fill(_ int, s harness.Step) (harness.Op, bool) {
	op := harness.Op{F: s.F, Key: s.Key, Element: s.Element}
	if s.F == harness.Put {
		op.Value = fmt.Sprintf("w%d", s.Put)
	}
	return op, true
}

func (m memory) Saw(int, harness.Op) generator.Memory { return m }
