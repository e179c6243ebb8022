package admission

import (
	"math"
	"math/bits"
	"time"
)

const (
	// bucketsPerOctave limits the error of a quantile: it is at most an eighth too high.
	bucketsPerOctave = 8
	// octaves is how many powers of two above a microsecond are counted: up to 67 seconds.
	octaves = 26
)

// A latencyHistogram counts the latencies of one part of the window.
type latencyHistogram struct {
	count   int
	buckets [octaves * bucketsPerOctave]uint32
}

// A latencyWindow counts latencies in steps of equal length. A new step replaces the oldest.
type latencyWindow struct {
	steps   []latencyHistogram
	current int // the current step
}

// bucketIndex returns the bucket of a latency. Each octave has eight buckets of equal width.
func bucketIndex(d time.Duration) int {
	us := uint64(max(d.Microseconds(), 1))
	octave := bits.Len64(us) - 1
	part := int((us<<3)>>octave) - bucketsPerOctave // 0 to 7: the three bits after the highest
	return min(octave*bucketsPerOctave+part, octaves*bucketsPerOctave-1)
}

func bucketUpperBound(bucket int) time.Duration {
	octave, part := bucket/bucketsPerOctave, bucket%bucketsPerOctave
	return time.Duration(math.Ldexp(1+float64(part+1)/bucketsPerOctave, octave) * float64(time.Microsecond))
}

func (w *latencyWindow) add(d time.Duration) {
	h := &w.steps[w.current]
	h.count++
	h.buckets[bucketIndex(d)]++
}

// rotate replaces the oldest step by a new one.
func (w *latencyWindow) rotate() {
	w.current = (w.current + 1) % len(w.steps)
	w.steps[w.current] = latencyHistogram{}
}

// reset removes all counts.
func (w *latencyWindow) reset() { clear(w.steps) }

// quantile returns an upper bound of the quantile q and the number of latencies. Both are 0 if
// there are none.
func (w *latencyWindow) quantile(q float64) (bound time.Duration, count int) {
	for i := range w.steps {
		count += w.steps[i].count
	}
	if count == 0 {
		return 0, 0
	}

	left := int(math.Ceil(q * float64(count)))
	for b := range octaves * bucketsPerOctave {
		for i := range w.steps {
			left -= int(w.steps[i].buckets[b])
		}
		if left <= 0 {
			return bucketUpperBound(b), count
		}
	}
	return bucketUpperBound(octaves*bucketsPerOctave - 1), count
}
