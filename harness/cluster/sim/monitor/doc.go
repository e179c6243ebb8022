// Package monitor holds each node of a simulated store to its part of the protocol.
//
// Dynamo's mechanisms make up for each other. If read repair does nothing, anti-entropy repairs;
// if a node loses a write, two others have it. Clients see such a bug only when the others fail at
// the same time. A [Monitor] sees it at once, because it watches every disk and call.
// invariants.go lists what it checks. An invariant follows from the protocol or from a documented
// setting. Details of the implementation, such as log text, a fan-out or a pace, belong in the
// store's own tests.
//
// It knows nothing of faults of the network. A node is excused by what it has experienced: a call
// that failed or was slow (links.go), or harm to its disk. So rules hold under any mix of faults.
//
// A monitor sends nothing and takes no virtual time, so a seed is the same run without it. It is
// safe for concurrent use, and expects the store's default intervals and timeouts.
package monitor
