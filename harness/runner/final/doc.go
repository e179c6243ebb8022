// Package final runs the end of a test: it lets the store settle, reads every key until the replicas
// agree, and probes the nodes and the keys that seem to fail for good.
//
// It only gathers evidence. Its requests go into the history, and it asks the checkers' own rules when
// to stop, so "cartwheel check" comes to the same conclusions. The history omits a repeated read
// whose answer it has already, and the polls of a node's readiness.
//
// All waits use package time, so the phase also runs in a simulation.
//
// # Why requests are repeated
//
// A store that was given too little time must not be accused, and a store that agrees by chance
// must not pass. These rules follow from that:
//
//   - Nodes may pass a read on to any replica, so one agreeing round proves little. A key has
//     converged only if its reads keep agreeing (convergence.go), and a write is lost only if none
//     of the repeated reads shows it (repeated_reads.go).
//   - That doubt is gone if the nodes have shown their own copies, and those are equal. Most such keys
//     are read through few nodes, unless some read differs from its copies (equal_copies.go).
//   - A late handoff can overwrite good data. After faults, the phase therefore usually keeps
//     reading until the time to settle has passed (reads.go).
//   - A final read may itself start a read repair, so keys that converge in the first rounds do not
//     show that the store is still working on the others (waiting.go).
//   - Slow reads give a store no more time. A key that has disagreed is read again when its time is
//     over, even in the middle of a round (overdue.go).
//   - A key counts as unreadable or unwritable only if its requests keep failing beside successful
//     requests for another key. That rules out a store that is down, or that fails at random
//     (failing_keys.go).
//
// Package nodestate decides the probes. The cases in which a correct store may refuse a request are
// in package property: refusals.go, unreadable.go and hangs.go.
package final
