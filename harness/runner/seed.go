package runner

import (
	"hash/fnv"
	"math/rand/v2"
)

// RandomStream returns the random numbers for one consumer, selected by its name. Streams with the
// same seed and different names are independent, so a consumer that draws more numbers does not
// change those of others. A stream is not safe for concurrent use.
func RandomStream(seed uint64, name string) *rand.Rand {
	h := fnv.New64a()
	_, _ = h.Write([]byte(name)) // a hash never fails
	return rand.New(rand.NewPCG(seed, h.Sum64()))
}
