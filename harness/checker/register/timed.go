package register

import (
	"cartwheel/harness"
	"cartwheel/harness/checker/property"
)

// LastValue checks stores without contexts for lost writes: at the end every node must return a
// key's last acknowledged write, or one that was concurrent with it. It uses only real-time order:
// a value is too old if its write ended before an acknowledged write began. Values must be unique.
func LastValue() harness.Checker {
	final := property.FinalState{Type: property.Register}
	return property.FirstViolationPerKey(final.LostWritesChecker(), final.ConvergenceChecker())
}

// TimedSessions checks stores without contexts for read-your-writes and monotonic reads. A value is
// older than another if its write ended before the other's began. Values must be unique.
func TimedSessions() harness.Checker { return property.SessionsChecker(property.Register) }
