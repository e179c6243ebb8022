package reference

import "math/rand/v2"

// An aspect is a part of a run that a seed draws. The low 32 bits of a seed decide all aspects.
// Above them each aspect has some bits that decide it alone. So a run that differs from another in
// one aspect has a seed, too, and every command can repeat it. Operations and the times of faults
// depend on all bits.
type aspect uint64

const (
	ofWorkloads aspect = iota
	ofFaults
	ofSettings
	ofTiming
	aspects

	aspectBits = 5 // so that a seed stays exact in JSON and browsers, which keep 53 bits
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

// rand returns the numbers from which the aspect is drawn.
func (a aspect) rand(seed uint64) *rand.Rand {
	const salt = 0x5e771465 // keeps them apart from those of operations and faults
	return rand.New(rand.NewPCG(a.of(seed), salt+uint64(a)))
}

// Mutate returns the seed of a similar run: one with other workloads, other kinds of faults, other
// settings, or only other timing.
func Mutate(seed uint64, r *rand.Rand) uint64 {
	return seed ^ (1+r.Uint64N(1<<aspectBits-1))<<aspect(r.Uint64N(uint64(aspects))).shift()
}
