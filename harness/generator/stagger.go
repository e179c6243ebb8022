package generator

import (
	"math/rand/v2"
	"time"

	"cartwheel/harness"
)

// catchUpLagMax is the longest lag that Stagger compensates for with shorter gaps. Small scheduling
// delays must not lower the rate, but a long stall must not cause a burst.
const catchUpLagMax = 100 * time.Millisecond

// Stagger limits g to rate operations a second on average, for all threads together. The gaps are
// random and exponential, like those of many independent users, and depend only on the seed. The
// first operation may begin at once. A rate of 0 or less means no limit.
func Stagger(rate float64, seed uint64, g harness.Generator) harness.Generator {
	if rate <= 0 {
		return g
	}
	return staggerGenerator{meanGap: float64(time.Second) / rate, seed: seed, child: g}
}

type staggerGenerator struct {
	meanGap float64 // nanoseconds
	seed    uint64
	taken   uint64        // operations so far; selects the next gap
	next    time.Duration // earliest time of the next operation, since the load began
	child   harness.Generator
}

// nextGap returns the time to the next operation, at least a nanosecond. It returns the same value
// until an operation is taken.
func (g staggerGenerator) nextGap() time.Duration {
	r := rand.New(rand.NewPCG(g.seed, g.taken))
	return 1 + time.Duration(g.meanGap*r.ExpFloat64())
}

func (g staggerGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	if c.Time < g.next {
		return harness.Draw{State: harness.Pending, At: g.next}, g
	}

	d, next := g.child.Next(c)
	g.child = next
	if d.State == harness.Ready {
		from := dueTime(c, d)
		if g.taken > 0 {
			from = max(g.next, from-catchUpLagMax)
		}
		g.next = from + g.nextGap()
		g.taken++
	}
	return d, g
}

func (g staggerGenerator) Update(c harness.GenContext, op harness.Op) harness.Generator {
	g.child = g.child.Update(c, op)
	return g
}
