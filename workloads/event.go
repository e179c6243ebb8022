package workloads

import "cartwheel/harness"

// MatchingOpCounter returns the Count of a [harness.Event] that single lines of a history show.
func MatchingOpCounter(match func(harness.Op) bool) func([]harness.Op) int {
	return func(h []harness.Op) (n int) {
		for _, op := range h {
			if match(op) {
				n++
			}
		}
		return n
	}
}
