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
	kindCarts     = "carts"
	kindSums      = "sums"
	kindSets      = "sets"
	kindCounters  = "counters"
	kindRegisters = "registers"
	kindListed    = "listed" // each element is a key of its own, and a read lists them
	kindExpiring  = "listed-5s"

	ownersBucket = "owners/" // the bucket whose quorums count only owners, not fallback nodes
)

const (
	defaultRate  = 60 // operations per second, of all clients together
	opsPerKeyMax = 60 // operations on a key before another replaces it
	readOneIn    = 3  // one in this many operations reads
	amountMax    = 5  // largest number that is added at once
	clearOneIn   = 20 // one in this many writes to a set or cart removes everything
)

// keyKind returns the type of a key.
func keyKind(key string) string {
	kind, _, _ := strings.Cut(strings.TrimPrefix(key, ownersBucket), "/")
	return kind
}

// Generator lets every thread change and read values of all types.
func Generator(s harness.Setup) harness.Generator {
	g := generatorState{}
	for _, kind := range []string{kindCarts, kindSums, kindSets, kindCounters, kindRegisters} {
		g.keys = append(g.keys, activeKey{kind: kind}, activeKey{kind: ownersBucket + kind})
	}
	return generator.Stagger(cmp.Or(s.Rate, defaultRate), s.Seed, g)
}

// singleKindGenerator lets every thread change and read values of one type.
func singleKindGenerator(kind string) func(harness.Setup) harness.Generator {
	return func(s harness.Setup) harness.Generator {
		return generator.Stagger(cmp.Or(s.Rate, defaultRate), s.Seed, generatorState{
			keys: []activeKey{{kind: ownersBucket + kind}},
		})
	}
}

// A generatorState is the state of all clients. It is immutable: slices are copied before they
// change.
type generatorState struct {
	keys   []activeKey // the keys in use, one of each type and bucket
	writes int         // writes so far; makes elements and values unique
}

// An activeKey is a key in use.
type activeKey struct {
	kind    string   // the type, with its bucket
	ops     int      // operations on keys of this kind so far; determines the key's number
	present []string // elements that were added to the key and that nobody has removed
}

func (k activeKey) name() string { return fmt.Sprintf("%s/%d", k.kind, k.ops/opsPerKeyMax) }

func (g generatorState) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	g.keys = slices.Clone(g.keys)
	k := &g.keys[c.Rand.IntN(len(g.keys))]
	op := harness.Op{Process: c.Free[c.Rand.IntN(len(c.Free))], F: harness.Get, Key: k.name()}
	if c.Rand.IntN(readOneIn) > 0 {
		g.writes++
		op = k.drawWrite(c, op, g.writes)
	}
	if k.ops++; k.ops%opsPerKeyMax == 0 {
		k.present = nil
	}
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

// drawWrite makes op a write.
func (k *activeKey) drawWrite(c harness.GenContext, op harness.Op, number int) harness.Op {
	op.F, op.Element = harness.Add, strconv.Itoa(1+c.Rand.IntN(amountMax))
	switch keyKind(op.Key) {
	case kindRegisters:
		op.F, op.Element, op.Value = harness.Put, "", fmt.Sprintf("v%d", number)
	case kindCounters:
		if c.Rand.IntN(2) == 0 {
			op.Element = "-" + op.Element
		}
	case kindCarts, kindSets, kindListed, kindExpiring:
		if clears := []string{kindCarts, kindSets}; slices.Contains(clears, keyKind(op.Key)) &&
			c.Rand.IntN(clearOneIn) == 0 {
			op.F, op.Element, k.present = harness.Remove, "", nil
			break
		}
		if n := len(k.present); n > 0 && c.Rand.IntN(3) == 0 {
			i := c.Rand.IntN(n)
			op.F, op.Element = harness.Remove, k.present[i]
			k.present = slices.Delete(slices.Clone(k.present), i, i+1)
			break
		}
		op.Element = fmt.Sprintf("e%d", number)
		k.present = append(slices.Clip(k.present), op.Element)
	}
	return op
}

// Update does nothing: what the clients do does not depend on answers.
func (g generatorState) Update(harness.GenContext, harness.Op) harness.Generator { return g }

// Replay repeats the steps of an earlier run.
func Replay(s harness.Setup, steps []harness.Step) harness.Generator {
	return generator.Replay(steps, s.Time, statelessReplay{})
}

// A statelessReplay is empty, because no operation depends on earlier answers.
type statelessReplay struct{}

func (r statelessReplay) Fill(_ int, s harness.Step) (harness.Op, bool) {
	op := harness.Op{F: s.F, Key: s.Key, Element: s.Element}
	if s.F == harness.Put {
		op.Value = fmt.Sprintf("w%d", s.Put)
	}
	return op, true
}

func (r statelessReplay) Saw(int, harness.Op) generator.Memory { return r }
