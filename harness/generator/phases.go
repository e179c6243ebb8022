package generator

import (
	"slices"

	"cartwheel/harness"
)

// Phases runs generators one after the other. Each begins when all operations of the one before
// have completed.
func Phases(gs ...harness.Generator) harness.Generator {
	return phasesGenerator{left: gs, barrier: true}
}

// Concat runs generators one after the other without waiting for completions.
func Concat(gs ...harness.Generator) harness.Generator {
	return phasesGenerator{left: gs}
}

type phasesGenerator struct {
	left        []harness.Generator // the first is the current phase; never modified in place
	busyInPhase processSet          // those that are executing an operation of the current phase
	barrier     bool
}

func (g phasesGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	for len(g.left) > 0 {
		d, next := g.left[0].Next(c)
		if d.State != harness.Done {
			g.left = append([]harness.Generator{next}, g.left[1:]...)
			if g.barrier && d.State == harness.Ready {
				g.busyInPhase = g.busyInPhase.with(d.Op.Process)
			}
			return d, g
		}
		if len(g.busyInPhase) > 0 {
			return harness.Draw{State: harness.Pending}, g
		}
		g.left = g.left[1:]
	}
	return harness.Draw{State: harness.Done}, g
}

func (g phasesGenerator) Update(c harness.GenContext, op harness.Op) harness.Generator {
	if len(g.left) > 0 {
		g.left = append([]harness.Generator{g.left[0].Update(c, op)}, g.left[1:]...)
	}
	if op.Kind != harness.Invoke {
		g.busyInPhase = g.busyInPhase.without(op.Process)
	}
	return g
}

// processSet is a small set of processes. It is immutable: its methods return new sets.
type processSet []int

func (s processSet) has(p int) bool { return slices.Contains(s, p) }

func (s processSet) with(p int) processSet {
	if s.has(p) {
		return s
	}
	return append(slices.Clone(s), p)
}

func (s processSet) without(p int) processSet {
	i := slices.Index(s, p)
	if i < 0 {
		return s
	}
	return slices.Delete(slices.Clone(s), i, i+1)
}
