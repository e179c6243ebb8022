package generator

import (
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
)

// Func offers an endless sequence of operations made by f. f gets the process, chosen at random
// from the free ones, and sets all other fields of the operation. It may draw from c.Rand, but
// must have no side effects: the operation may be dropped.
func Func(f func(c harness.GenContext, process int) harness.Op) harness.Generator {
	return funcGenerator{f}
}

type funcGenerator struct {
	f func(harness.GenContext, int) harness.Op
}

func (g funcGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	p := pickFreeProcess(c)
	op := g.f(c, p)
	op.Process = p
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g
}

func (g funcGenerator) Update(harness.GenContext, harness.Op) harness.Generator { return g }

// Seq offers the given operations one after the other, each to a random free process. It does not
// wait for completions.
func Seq(ops ...harness.Op) harness.Generator { return sequenceGenerator(ops) }

type sequenceGenerator []harness.Op

func (g sequenceGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	if len(g) == 0 {
		return harness.Draw{State: harness.Done}, g
	}
	op := g[0]
	op.Process = pickFreeProcess(c)
	return harness.Draw{State: harness.Ready, Op: op, At: c.Time}, g[1:]
}

func (g sequenceGenerator) Update(harness.GenContext, harness.Op) harness.Generator { return g }

// Map applies f to every operation of g. f must not change the process. In updates g sees the
// changed operations.
func Map(f func(harness.Op) harness.Op, g harness.Generator) harness.Generator {
	return mapGenerator{f, g}
}

type mapGenerator struct {
	f     func(harness.Op) harness.Op
	child harness.Generator
}

func (g mapGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	d, next := g.child.Next(c)
	if d.State == harness.Ready {
		d.Op = g.f(d.Op)
	}
	return d, mapGenerator{g.f, next}
}

func (g mapGenerator) Update(c harness.GenContext, op harness.Op) harness.Generator {
	return mapGenerator{g.f, g.child.Update(c, op)}
}

// pickFreeProcess returns a random free process.
func pickFreeProcess(c harness.GenContext) int { return c.Free[c.Rand.IntN(len(c.Free))] }

// Check returns how a draw violates the contract of [harness.Generator], or nil. The code that
// runs a generator calls it for every draw.
func Check(c harness.GenContext, d harness.Draw) error {
	switch d.State {
	case harness.Done, harness.Pending:
		return nil
	case harness.Ready:
	default:
		return fmt.Errorf("generator: state %d of a draw is none of done, pending, ready", d.State)
	}

	switch {
	case !slices.Contains(c.Free, d.Op.Process):
		return fmt.Errorf("generator: %s for process %d, which is not free (free: %v)", d.Op.F, d.Op.Process, c.Free)
	case d.Op.F == "":
		return fmt.Errorf("generator: operation of process %d has no function", d.Op.Process)
	case d.Op.Key != "" && len(d.Op.Keys) > 0:
		return fmt.Errorf("generator: %s has both Key and Keys", d.Op.F)
	case len(d.Op.Args) > 0 && !jsontext.Value(d.Op.Args).IsValid():
		return fmt.Errorf("generator: the arguments of %s are not valid JSON: %.200q", d.Op.F, d.Op.Args)
	}
	return nil
}

// dueTime returns when the operation of a draw may begin: at its time, or now if that is unset or
// past.
func dueTime(c harness.GenContext, d harness.Draw) time.Duration { return max(c.Time, d.At) }
