package generator

import (
	"slices"

	"cartwheel/harness"
)

// EachThread gives every thread its own generator, made by f. It may call f more than once for a
// thread, so f must depend only on its argument. A thread's generator sees only the operations of
// that thread. EachThread is done when all of them are.
func EachThread(f func(thread int) harness.Generator) harness.Generator {
	return threadGroupGenerator{newChild: f}
}

// A Share is a number of threads and the generator that they use.
type Share struct {
	Threads   int
	Generator harness.Generator
}

// Reserve divides the threads among generators, so that slow operations of one do not block the
// others. The first share gets the lowest threads, and so on. The remaining threads use rest,
// which may be nil. A share for which no threads are left never runs.
func Reserve(rest harness.Generator, shares ...Share) harness.Generator {
	pools := make([]harness.Generator, 0, len(shares)+1)
	bounds := make([]int, 0, len(shares))
	end := 0
	for _, s := range shares {
		end += s.Threads
		bounds = append(bounds, end)
		pools = append(pools, s.Generator)
	}

	return threadGroupGenerator{
		children: append(pools, rest),
		pool: func(thread int) int {
			i := 0
			for i < len(bounds) && bounds[i] <= thread {
				i++
			}
			return i
		},
	}
}

// threadGroupGenerator gives each child its own threads. Without pool, every thread is a lane.
type threadGroupGenerator struct {
	children []harness.Generator // nil entries are done
	newChild func(thread int) harness.Generator
	pool     func(thread int) int
}

func (g threadGroupGenerator) groupIndex(c harness.GenContext, process int) int {
	t := c.Thread(process)
	if g.pool == nil {
		return t
	}
	return g.pool(t)
}

// mutableCopy returns a copy that the caller may change. It has a child for every thread.
func (g threadGroupGenerator) mutableCopy(c harness.GenContext) threadGroupGenerator {
	g.children = slices.Clone(g.children)
	if g.pool == nil {
		for t := len(g.children); t < len(c.All); t++ {
			g.children = append(g.children, g.newChild(t))
		}
	}
	return g
}

func (g threadGroupGenerator) Next(c harness.GenContext) (harness.Draw, harness.Generator) {
	next := g.mutableCopy(c)
	free := make(map[int][]int, len(c.Free))
	var order []int // lanes with a free process, in order of first appearance
	for _, p := range c.Free {
		l := next.groupIndex(c, p)
		if free[l] == nil {
			order = append(order, l)
		}
		free[l] = append(free[l], p)
	}

	// A random start prevents one group from starving the others.
	turn := c.Rand.IntN(len(order))
	var best earliestDraw
	for i := range order {
		l := order[(i+turn)%len(order)]
		if next.children[l] == nil {
			continue
		}
		own := c
		own.Free, own.Only = free[l], next.threadsOfGroup(c, l)
		d, child := next.children[l].Next(own)
		if d.State == harness.Done {
			next.children[l] = nil
			continue
		}
		if d.State == harness.Pending {
			next.children[l] = child
		}
		if best.consider(c, l, d, child); best.isDueNow(c) {
			break
		}
	}

	switch {
	case best.found && best.draw.State == harness.Ready:
		next.children[best.child] = best.next
		return best.draw, next
	case best.found:
		return best.draw, next
	case next.allDone(c):
		return harness.Draw{State: harness.Done}, next
	default: // all groups with a free process are done, others are busy
		return harness.Draw{State: harness.Pending}, next
	}
}

// allowedThreads lists the threads that this generator may use.
func (g threadGroupGenerator) allowedThreads(c harness.GenContext) []int {
	if c.Only != nil {
		return c.Only
	}
	threads := make([]int, len(c.All))
	for t := range threads {
		threads[t] = t
	}
	return threads
}

// threadsOfGroup lists the threads of one group.
func (g threadGroupGenerator) threadsOfGroup(c harness.GenContext, group int) []int {
	if g.pool == nil {
		return []int{group}
	}
	var threads []int
	for _, t := range g.allowedThreads(c) {
		if g.pool(t) == group {
			threads = append(threads, t)
		}
	}
	return threads
}

// allDone reports whether the children of all groups are done.
func (g threadGroupGenerator) allDone(c harness.GenContext) bool {
	for _, t := range g.allowedThreads(c) {
		if g.children[g.groupIndex(c, t)] != nil {
			return false
		}
	}
	return true
}

func (g threadGroupGenerator) Update(c harness.GenContext, op harness.Op) harness.Generator {
	if op.Process < 0 {
		return g
	}
	next := g.mutableCopy(c)
	l := next.groupIndex(c, op.Process)
	if next.children[l] != nil {
		next.children[l] = next.children[l].Update(c, op)
	}
	return next
}
