package checker

import "cartwheel/harness"

// Together makes checkers share one index of each history.
//
// Deprecated: use [ShareIndex].
func Together(checkers ...harness.Checker) []harness.Checker { return ShareIndex(checkers...) }

// Tally checks the store's native counters.
//
// Deprecated: use [StoreCounter].
func Tally() harness.Checker { return StoreCounter() }

// Lasting checks the final values of stores without contexts.
//
// Deprecated: use [LastValue].
func Lasting() harness.Checker { return LastValue() }

// Steady checks the session guarantees of stores without contexts.
//
// Deprecated: use [TimedSessions].
func Steady() harness.Checker { return TimedSessions() }

// Served makes a checker include the final reads.
//
// Deprecated: use [WithFinalReads].
func Served(c harness.Checker) harness.Checker { return WithFinalReads(c) }

// InTheEnd restricts a checker to the final reads.
//
// Deprecated: use [OnlyFinalReads].
func InTheEnd(c harness.Checker) harness.Checker { return OnlyFinalReads(c) }

// Collected is the event that a delete's tombstone was observed and later garbage-collected.
//
// Deprecated: use [TombstoneCollected].
func Collected() harness.Event { return TombstoneCollected() }

// Anew is the event that a key was written after its tombstone had been garbage-collected.
//
// Deprecated: use [WrittenAfterCollection].
func Anew() harness.Event { return WrittenAfterCollection() }

// Parts reports whether a fault is a partition between nodes.
//
// Deprecated: use [PartitionsNodes].
func Parts(f harness.Fault) bool { return PartitionsNodes(f) }
