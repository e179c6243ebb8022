package finalstate

import (
	"slices"
	"time"

	"cartwheel/harness"
)

// EndOfLoad returns the time by which all client operations had ended and all faults were healed.
func EndOfLoad(h []harness.Op) time.Duration {
	for _, op := range slices.Backward(h) {
		if op.Process != harness.FinalProcess {
			return op.Time
		}
	}
	return 0
}
