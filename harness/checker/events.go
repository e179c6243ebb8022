package checker

import (
	"cartwheel/harness"
	"cartwheel/harness/checker/event"
)

// Hinted is a write that a fallback node stored for an unreachable owner.
func Hinted() harness.Event { return event.Hinted() }

// CutOff is a request that got no response because the client was partitioned from the node.
func CutOff() harness.Event { return event.CutOff() }

// SiblingsMerged is an acknowledged put whose context covered two live siblings or more.
func SiblingsMerged() harness.Event { return event.SiblingsMerged() }

// MinorityAck is a write that only the smaller side of a partition took and acknowledged.
func MinorityAck() harness.Event { return event.MinorityAck() }

// Repaired is a replica that was updated by read repair.
func Repaired() harness.Event { return event.Repaired() }

// StaleRead is a get that lacks a write acknowledged before it was called.
func StaleRead() harness.Event { return event.StaleRead() }

// Branched is a get that showed two live siblings or more.
func Branched() harness.Event { return event.Branched() }

// Forwarded is a write that the contacted node forwarded to another coordinator.
func Forwarded() harness.Event { return event.Forwarded() }

// TombstoneCollected is a delete whose tombstone was seen and is on no replica any more.
func TombstoneCollected() harness.Event { return event.TombstoneCollected() }

// WrittenAfterCollection is a write to a key whose tombstone had been collected.
func WrittenAfterCollection() harness.Event { return event.WrittenAfterCollection() }

// KeepsApart reports whether a plan keeps some nodes from communicating: [event.KeepsApart].
func KeepsApart(p harness.Plan) bool { return event.KeepsApart(p) }

// PartitionsNodes reports whether a fault is a partition between nodes.
func PartitionsNodes(f harness.Fault) bool { return event.PartitionsNodes(f) }
