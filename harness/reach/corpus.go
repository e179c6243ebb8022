package reach

import (
	"iter"
	"math/rand/v2"
	"sync"
)

const (
	mutantInto = 3  // one in so many seeds is a mutation
	youngest   = 16 // seeds that are mutated: the later one was kept, the rarer is what it reached
)

// A Corpus has the seeds that reached something new. The zero value is empty. It is safe for
// concurrent use.
type Corpus struct {
	mu    sync.Mutex
	seeds []uint64
}

// Keep adds a seed.
func (c *Corpus) Keep(seed uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seeds = append(c.seeds, seed)
}

func (c *Corpus) young() []uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.seeds[max(0, len(c.seeds)-youngest):]
}

// Seeds yields so many seeds: those from first on and, between them, mutations of the seeds that
// were kept by then, each once.
func (c *Corpus) Seeds(first uint64, count int, mutate func(uint64, *rand.Rand) uint64,
) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		r, next, tried := rand.New(rand.NewPCG(first, 0)), first, map[uint64]bool{}
		for i := range count {
			seed := next
			if young := c.young(); i%mutantInto == 0 && len(young) > 0 {
				m := mutate(young[r.IntN(len(young))], r)
				if !tried[m] && m-first >= uint64(count) {
					seed, tried[m] = m, true
				}
			}
			if seed == next {
				next++
			}
			if !yield(seed) {
				return
			}
		}
	}
}
