package checker

import (
	"cartwheel/harness"
	"cartwheel/harness/checker/event"
)

// Hinted is the event that a fallback node stored a write for an unreachable owner.
func Hinted() harness.Event { return event.Hinted() }

// CutOff is the event that a request got no response because the client was partitioned from the
// node.
func CutOff() harness.Event { return event.CutOff() }

// SiblingsMerged is the event that an acknowledged put replaced two or more live siblings.
func SiblingsMerged() harness.Event { return event.SiblingsMerged() }

// MinorityAck is the event that the smaller side of a partition stored and acknowledged a write on
// its own.
func MinorityAck() harness.Event { return event.MinorityAck() }

// Repaired is the event that read repair updated a replica.
func Repaired() harness.Event { return event.Repaired() }

// StaleRead is the event that a get missed a write that was acknowledged before the get began.
func StaleRead() harness.Event { return event.StaleRead() }

// Branched is the event that a get returned two or more live siblings.
func Branched() harness.Event { return event.Branched() }

// Forwarded is the event that the contacted node forwarded a write to another coordinator.
func Forwarded() harness.Event { return event.Forwarded() }

// TombstoneCollected is the event that a delete's tombstone was observed and later
// garbage-collected.
func TombstoneCollected() harness.Event { return event.TombstoneCollected() }

// WrittenAfterCollection is the event that a key was written after its tombstone had been
// garbage-collected.
func WrittenAfterCollection() harness.Event { return event.WrittenAfterCollection() }

// KeepsApart reports whether a plan keeps some nodes from communicating: [event.KeepsApart].
func KeepsApart(p harness.Plan) bool { return event.KeepsApart(p) }

// PartitionsNodes reports whether a fault is a partition between nodes.
func PartitionsNodes(f harness.Fault) bool { return event.PartitionsNodes(f) }
