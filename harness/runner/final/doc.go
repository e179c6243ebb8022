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
//
// # Which reads are made
//
// The phase skips the late reads if the store is linearizable or has a "quiescent" command, and in
// some runs of a hunt.
//
// If all copies of a key are equal and have its last write, the key is read once through one node,
// and through each node whose clients have used an earlier value, which it may have cached. 24 such
// keys are still read through every node. As soon as any answer differs from its copies, all keys
// are read through every node. Before the late reads, the copies are read again.
//
// A key that agrees only after its time to settle makes the run unknown, or invalid if the key was
// still stale in the last round of reads.
//
// If a node with damaged files stays down, the store need not become quiescent or list its keys,
// and the other nodes have to serve only if the store claims availability.
//
// Nothing is repaired before it has been read. The last membership change stays during the final
// reads. Before the store's repair command runs, a part of the keys is read, and the others are
// left to the command.
package final
