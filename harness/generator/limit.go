package generator

import (
	"time"

	"cartwheel/harness"
)

// Limit offers at most n operations of g.
func Limit(n int, g harness.Generator) harness.Generator { return limitGenerator{n, g} }

// Once offers one operation of g.
func Once(g harness.Generator) harness.Generator { return Limit(1, g) }

type limitGenerator struct {
	left  int
	child harness.Generator
}

func (g limitGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	if g.left <= 0 {
		return harness.Draw{State: harness.Done}, g
	}
	d, next := g.child.Next(c)
	left := g.left
	if d.State == harness.Ready {
		left--
	}
	return d, limitGenerator{left, next}
}

func (g limitGenerator) Update(c harness.GenContext, op harness.Op) harness.Generator {
	return limitGenerator{g.left, g.child.Update(c, op)}
}

// TimeLimit offers the operations of g that begin less than d after the first call of Next. It
// does not cancel operations in progress, which have their own deadline.
func TimeLimit(d time.Duration, g harness.Generator) harness.Generator {
	return timeLimitGenerator{limit: d, child: g}
}

type timeLimitGenerator struct {
	limit time.Duration
	end   time.Duration // since the load began; valid once begun
	begun bool
	child harness.Generator
}

func (g timeLimitGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	if !g.begun {
		g.begun, g.end = true, c.Time+g.limit
	}
	if c.Time >= g.end {
		return harness.Draw{State: harness.Done}, g
	}

	d, next := g.child.Next(c)
	if d.State == harness.Ready && d.At >= g.end {
		// The operation is too late, but after a completion g may offer an earlier one.
		return harness.Draw{State: harness.Pending, At: g.end}, g
	}

	g.child = next
	if d.State == harness.Pending && (d.At <= c.Time || d.At > g.end) {
		d.At = g.end
	}
	return d, g
}

func (g timeLimitGenerator) Update(c harness.GenContext, op harness.Op) harness.Generator {
	g.child = g.child.Update(c, op)
	return g
}

// UntilOK offers operations of g until one of them completes with OK. It does not cancel
// operations that are in progress then.
func UntilOK(g harness.Generator) harness.Generator { return untilOKGenerator{child: g} }

type untilOKGenerator struct {
	own   processSet
	ok    bool
	child harness.Generator
}

func (g untilOKGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	if g.ok {
		return harness.Draw{State: harness.Done}, g
	}
	d, next := g.child.Next(c)
	g.child = next
	if d.State == harness.Ready {
		g.own = g.own.with(d.Op.Process)
	}
	return d, g
}

func (g untilOKGenerator) Update(c harness.GenContext, op harness.Op) harness.Generator {
	g.child = g.child.Update(c, op)
	if op.Kind != harness.Invoke && g.own.has(op.Process) {
		g.own = g.own.without(op.Process)
		g.ok = g.ok || op.Kind == harness.OK
	}
	return g
}
