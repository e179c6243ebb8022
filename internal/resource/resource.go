package resource

import (
	"fmt"
	"math"
	"runtime/debug"
)

// Unlimited is the number of bytes of a resource whose limit is not known.
const Unlimited int64 = math.MaxInt64

// LimitHeap makes the garbage collector work harder as the process nears its [MemoryLimit], unless
// GOMEMLIMIT sets a lower limit. Otherwise the heap may grow to twice the size of its live objects.
func LimitHeap() {
	debug.SetMemoryLimit(min(debug.SetMemoryLimit(-1), MemoryLimit()/4*3))
}

// FormatBytes returns a size for a message, such as "1.5 GiB".
func FormatBytes(n int64) string {
	if n < 1<<30 {
		return fmt.Sprintf("%d MiB", n>>20)
	}
	return fmt.Sprintf("%.1f GiB", float64(n)/(1<<30))
}
