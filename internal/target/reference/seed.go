package reference

import "math/rand/v2"

// An aspect is one group of a run's random choices. The low 32 bits of a seed affect all aspects.
// Above them, each aspect has a few bits that affect only that aspect. So a run that differs from
// another in a single aspect also has a seed, and every command can repeat it. Operations and
// fault times depend on all bits.
type aspect uint64

const (
	ofWorkloads aspect = iota
	ofFaults
	ofSettings
	ofTiming
	aspects

	aspectBits = 5 // keeps seeds within the 53 bits that JSON and browsers represent exactly
)

func (a aspect) shift() uint64 { return 32 + aspectBits*uint64(a) }

// of returns a seed without the bits of the other aspects.
func (a aspect) of(seed uint64) uint64 {
	for other := range aspects {
		if other != a {
			seed &^= (1<<aspectBits - 1) << other.shift()
		}
	}
	return seed
}

// rand returns the random source for this aspect of a seed.
func (a aspect) rand(seed uint64) *rand.Rand {
	const salt = 0x5e771465 // separates these streams from those of operations and faults
	return rand.New(rand.NewPCG(a.of(seed), salt+uint64(a)))
}

// Mutate returns the seed of a similar run: one with other workloads, other kinds of faults, other
// settings, or only other timing.
func Mutate(seed uint64, r *rand.Rand) uint64 {
	return seed ^ (1+r.Uint64N(1<<aspectBits-1))<<aspect(r.Uint64N(uint64(aspects))).shift()
}
