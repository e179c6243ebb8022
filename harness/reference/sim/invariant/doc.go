// Package invariant checks the protocol invariants of each node of a simulated store while it runs.
//
// Dynamo's mechanisms mask each other's bugs. If read repair does nothing, anti-entropy repairs; if
// a node loses a write, two others have it. Clients see such a bug only when the other mechanisms
// fail at the same time. A [Monitor] sees it immediately, because it observes every disk and call.
// invariants.go lists what it checks. An invariant follows from the protocol or from a documented
// setting. Implementation details, such as log text, a fan-out or a rate, belong in the store's own
// tests.
//
// It does not know which network faults are active. A node is excused by what it has observed: a
// call that failed or was slow (links.go), or damage to its disk. So the invariants hold under any
// mix of faults.
//
// A monitor sends nothing and takes no virtual time, so a seed is the same run without it. It is
// safe for concurrent use, and expects the store's default intervals and timeouts.
package invariant
