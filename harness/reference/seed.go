package reference

import "math/rand/v2"

// A seedAspect is one group of a run's random choices. The low 32 bits of a seed affect all
// aspects. Above them, each aspect has a few bits that affect only that aspect. So a run that
// differs from another in a single aspect also has a seed, and every command can repeat it.
// Operations and fault times depend on all bits.
type seedAspect uint64

const (
	workloadAspect seedAspect = iota
	faultAspect
	settingsAspect
	timingAspect
	aspectCount

	aspectBits = 5 // keeps seeds within the 53 bits that JSON and browsers represent exactly
)

func (a seedAspect) bitOffset() uint64 { return 32 + aspectBits*uint64(a) }

// clearOtherAspects returns a seed without the bits of the other aspects.
func (a seedAspect) clearOtherAspects(seed uint64) uint64 {
	for other := range aspectCount {
		if other != a {
			seed &^= (1<<aspectBits - 1) << other.bitOffset()
		}
	}
	return seed
}

// rand returns the random source for this aspect of a seed.
func (a seedAspect) rand(seed uint64) *rand.Rand {
	const salt = 0x5e771465 // separates these streams from those of operations and faults
	return rand.New(rand.NewPCG(a.clearOtherAspects(seed), salt+uint64(a)))
}
